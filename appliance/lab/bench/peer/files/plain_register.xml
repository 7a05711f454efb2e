<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields as in register.xml. Nobody asks for a password. -->
<scenario name="registration: REGISTER 200">
  <send retrans="500"><![CDATA[
REGISTER sip:ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]r[call_number]
To: <sip:[field0]@ims.test>
Call-ID: [call_id]
CSeq: 1 REGISTER
Contact: <sip:[field0]@[field1]:[field2]>
Expires: 7200
Content-Length: 0

]]></send>
  <recv response="200"/>
</scenario>
