app:
  name: shop
  replicas: 3
  tls: "true"
  motd: ""
  notes: "two\nlines"
  hosts: db1,db22,db3
  options: cache=on;debug=off
  settings: '{"port":8080,"ratio":0.5,"tags":["a","b"],"owner":null}'
nodes:
  a: '{"address":"10.0.0.5:80","weight":3}'
  b: '{"address":"10.0.0.6:0"}'
  not a name: '{"address":"10.0.0.7:80"}'
services:
  api:
    x: 10.0.0.9:9001
  web:
    a: 10.0.0.2:8001
    b: 10.0.0.1:8002
web:
  a: 10.0.0.1:8001
  b: 10.0.0.2:8001
  c: oops
