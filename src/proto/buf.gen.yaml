version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: generated
    opt:
      - env=node
      - esModuleInterop=true
      - importSuffix=.ts
      - forceLong=bigint
      - useJsTypeOverride=true
      - oneof=unions-value
      - outputJsonMethods=false
      - outputTypeRegistry=false
      - outputServices=grpc-js
      - outputClientImpl=false
      - enumsAsLiterals=true
      - removeEnumPrefix=true
      - unrecognizedEnum=false
