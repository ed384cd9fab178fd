name: Bug report
description: confetd does something other than its documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        If this is a vulnerability, please report it privately instead, with "Report a vulnerability" on the Security tab.
        Remove passwords, tokens and private keys from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the command, its output and its exit code.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
      description: Give the smallest file of conf.d, template and keys that show the problem, and the daemon's flags.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: Paste the output of `confetd --version`.
    validations:
      required: true
  - type: textarea
    id: environment
    attributes:
      label: Environment
      description: Name the operating system, how you installed confetd, where the keys are stored, the number of hosts, and the version of the service, such as nginx.
  - type: textarea
    id: log
    attributes:
      label: Status and log
      description: Paste the output of `confetctl status`, of `confetctl why FILE` if a file is concerned, and the daemon's log from that time.
      render: text
