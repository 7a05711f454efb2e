timezone: Europe/Berlin
hours:
  mon-fri: 09:00-12:00, 13:00-17:00
  sat: 22:00-02:00
closed_days: [12-25, 2027-03-26]
menus:
  main:
    prompt: welcome.wav
    extensions: 1xxx
    keys:
      1: transfer 1001
      2: menu support
      3: mailbox 1002
      "*": repeat
      "#": hangup
    on_timeout: transfer 1009
    on_invalid: hangup
  support:
    tries: 1
    timeout: 3s
    keys:
      1: transfer 20@example.net
      2: mailbox 1003
      9: menu main
  closed:
    on_timeout: mailbox 1002
