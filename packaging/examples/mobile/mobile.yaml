# A private mobile network whose SIMs are in Open5GS, with a desk phone and an outside line.
# The guide is /usr/share/doc/bellwether/guides/volte.md. Edit a copy, and once the handsets have
# registered, run:
#   sudo bellwether config apply mobile.yaml --new-passwords

settings:
  dial.country: DE  # that of your MSISDNs; it also gives the emergency numbers
  ipsec.mode: on    # as the wizard has set it

users:
  # Your handsets, by IMSI. Their keys and MSISDNs stay in Open5GS. A handset that is not listed
  # works too, without a name and a mailbox.
  001010000000001: {external: true, name: Gate, mailbox: true}
  001010000000002: {external: true, name: Workshop, mailbox: true}
  # A desk phone or a softphone, with the public number that rings it.
  100: {name: Control room, number: +49305550100}

# 600 rings both handsets.
groups:
  600: {name: On duty, members: [001010000000001, 001010000000002]}

# Outside and emergency calls. Write the provider's host name or address as the server, and put the
# password into the named file, beside this one. Without a provider, delete the rest of this file.
trunks:
  provider: {server: 203.0.113.10, user: 5550100, password: {file: provider.password}, register: true, number: +49305550100}
routes:
  - {match: any, trunk: provider}
