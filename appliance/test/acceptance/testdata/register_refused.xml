<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: user, credentials (not sent), seconds asked for. STATUS is replaced by the test. -->
<scenario name="a registration that is refused unseen: REGISTER STATUS">
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: [field2]
Supported: path
Content-Length: 0

]]></send>
<recv response="STATUS"/>
</scenario>
