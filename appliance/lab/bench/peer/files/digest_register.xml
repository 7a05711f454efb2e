<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields as in register.xml. -->
<scenario name="registration: REGISTER 401 REGISTER 200">
  <send retrans="500"><![CDATA[
REGISTER sip:ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]r[call_number]
To: <sip:[field0]@ims.test>
Call-ID: [call_id]
CSeq: 1 REGISTER
Contact: <sip:[field0]@[field1]:[field2]>
Expires: 600
Content-Length: 0

]]></send>
  <recv response="401" auth="true"/>
  <send retrans="500"><![CDATA[
REGISTER sip:ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]r[call_number]
To: <sip:[field0]@ims.test>
Call-ID: [call_id]
CSeq: 2 REGISTER
Contact: <sip:[field0]@[field1]:[field2]>
Expires: 600
[field3]
Content-Length: 0

]]></send>
  <recv response="200"/>
</scenario>
