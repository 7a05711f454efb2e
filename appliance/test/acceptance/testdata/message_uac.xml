<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: caller, callee. -->
<scenario name="sender: MESSAGE 200">
<send retrans="500"><![CDATA[
MESSAGE sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 MESSAGE
Content-Type: text/plain
Content-Length: [len]

number [call_number]
]]></send>
<recv response="STATUS"/>
</scenario>
