<?xml version="1.0" encoding="UTF-8"?>
<scenario name="receiver: MESSAGE 200">
<recv request="MESSAGE">
  <action>
    <ereg regexp="number [0-9]+" search_in="body" check_it="true" assign_to="text"/>
  </action>
</recv>
<Reference variables="text"/>
<send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
</scenario>
