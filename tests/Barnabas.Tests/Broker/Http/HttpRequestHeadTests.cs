using System.Text;
using Barnabas.Broker.Http;

namespace Barnabas.Tests.Broker.Http;

public sealed class HttpRequestHeadTests
{
    [Theory]
    [InlineData("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n", "GET", "/metrics", false, true)]
    [InlineData("GET /metrics?name=a HTTP/1.1\nHost: x\n\n", "GET", "/metrics", false, true)]
    [InlineData("\r\nHEAD http://host:1/health/live HTTP/1.1\r\n\r\n", "HEAD", "/health/live", false, true)]
    [InlineData("GET http://host HTTP/1.1\r\n\r\n", "GET", "/", false, true)]
    [InlineData("GET / HTTP/1.1\r\nconnection:close\r\n\r\n", "GET", "/", false, false)]
    [InlineData("GET / HTTP/1.0\r\n\r\n", "GET", "/", true, false)]
    [InlineData("GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", "GET", "/", true, true)]
    [InlineData("POST / HTTP/1.1\r\nContent-Length: 5\r\n\r\n", "POST", "/", false, false)]
    [InlineData("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", "POST", "/", false, false)]
    public void Request_head_yields_method_path_and_keep_alive(string head, string method, string path, bool isHttp10, bool keepsOpen)
    {
        var bytes = Encoding.ASCII.GetBytes(head + "more");
        Assert.Equal(head.Length, HttpRequestHead.GetLength(bytes));
        Assert.Equal(new HttpRequestHead(method, path, isHttp10, keepsOpen), HttpRequestHead.Parse(bytes.AsSpan(0, head.Length)));
        Assert.All(Enumerable.Range(0, head.Length), length => Assert.Equal(0, HttpRequestHead.GetLength(bytes.AsSpan(0, length))));
    }

    [Theory]
    [InlineData("GET /\r\n\r\n")]
    [InlineData("GET  / HTTP/1.1\r\n\r\n")]
    [InlineData("GET / HTTP/2.0\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\nno colon\r\n\r\n")]
    [InlineData("\u0016\u0003\u0001\r\n\r\n")]
    public void Invalid_HTTP_1_request_is_rejected(string head) => Assert.Null(HttpRequestHead.Parse(Encoding.ASCII.GetBytes(head)));
}
