name: Bug
description: Something does not work as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Please report vulnerabilities as SECURITY.md describes, not here.
  - type: textarea
    id: what
    attributes:
      label: What happens, and what did you expect?
      description: The smallest program or the steps that show it. Include the exact error message.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version, language and platform
      placeholder: 0.5.0, Python 3.15, Debian 12 on x86-64
    validations:
      required: true
  - type: textarea
    id: describe
    attributes:
      label: Output of gossip_describe
      description: From a member that sees the problem. It contains addresses and ids; replace what is private.
      render: text
