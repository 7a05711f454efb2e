<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: user, address and port of the phone, credentials, user who is called. -->
<scenario name="IMS registration: REGISTER 401 REGISTER 200">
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
Authorization: Digest username="[field0]@ims.test",realm="ims.test",nonce="",uri="sip:ims.test",response=""
Supported: path
P-Access-Network-Info: 3GPP-E-UTRAN-FDD;utran-cell-id-3gpp=0010100010000001
Content-Length: 0

]]></send>
  <recv response="100" optional="true"/>
  <recv response="401" auth="true"/>
  <!-- the UE (its USIM) takes a moment; without it the answer overtakes the S-CSCF, which
       sends the 401 before it stores the vector, and is challenged again -->
  <pause milliseconds="30"/>
  <send retrans="500"><![CDATA[
REGISTER sip:ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]r[call_number]
To: <sip:[field0]@ims.test>
Call-ID: [call_id]
CSeq: 2 REGISTER
Contact: <sip:[field0]@[field1]:[field2]>
Expires: 7200
[field3]
Supported: path
P-Access-Network-Info: 3GPP-E-UTRAN-FDD;utran-cell-id-3gpp=0010100010000001
Content-Length: 0

]]></send>
  <recv response="100" optional="true"/>
  <recv response="200"/>
</scenario>
