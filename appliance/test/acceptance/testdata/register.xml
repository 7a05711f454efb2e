<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: user, credentials, seconds asked for.
     A 5xx, as while the cluster has no leader, is tried again once, as phones do. -->
<scenario name="register: REGISTER 401 REGISTER 200">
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
<recv response="500" optional="true" next="1"/>
<recv response="504" optional="true" next="1"/>
<recv response="401" auth="true"/>
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 2 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: [field2]
[field1]
Supported: path
Content-Length: 0

]]></send>
<recv response="500" optional="true" next="1"/>
<recv response="504" optional="true" next="1"/>
<recv response="200" next="2"/>
<label id="1"/>
<pause milliseconds="3000"/>
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 3 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: [field2]
Supported: path
Content-Length: 0

]]></send>
<recv response="401" auth="true"/>
<send retrans="500"><![CDATA[
REGISTER sip:acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]r[call_number]
To: <sip:[field0]@acceptance.test>
Call-ID: [call_id]
CSeq: 4 REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port]>
Expires: [field2]
[field1]
Supported: path
Content-Length: 0

]]></send>
<recv response="200"/>
<label id="2"/>
</scenario>
