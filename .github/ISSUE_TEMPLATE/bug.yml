name: Bug report
description: Report wrong behavior. For a vulnerability, follow SECURITY.md instead.
body:
  - type: textarea
    attributes:
      label: What happened, and what did you expect?
      description: If Apache Kafka behaves differently, name its version.
    validations:
      required: true
  - type: textarea
    attributes:
      label: Steps to reproduce
      description: For a failed seeded test, give the commit and the seed.
  - type: textarea
    attributes:
      label: Versions
      description: Give the output of `barnabas version`, the operating system, and the client library with its version.
    validations:
      required: true
  - type: textarea
    attributes:
      label: Configuration, log and the output of `barnabas doctor`
      description: Remove passwords, tokens and private records first.
      render: text
