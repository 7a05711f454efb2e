<?xml version="1.0" encoding="UTF-8"?>
<scenario name="third-party REGISTER">
<recv request="REGISTER"/>
<nop><action><log message="[last_To:] [last_Expires:]"/></action></nop>
<send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:];tag=server
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
</scenario>
