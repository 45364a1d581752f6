using System.Net;
using System.Net.Sockets;
using System.Text;
using Barnabas.Broker.Http;

namespace Barnabas.Tests.Broker.Http;

/// <summary>Tests the server over real sockets, and compares responses byte for byte.</summary>
public sealed class HttpServerTests : IAsyncLifetime
{
    private readonly List<string> _faults = [];
    private HttpServer _server = null!;

    public ValueTask InitializeAsync()
    {
        _server = new HttpServer(new IPEndPoint(IPAddress.Loopback, 0), Find, (what, fault) => _faults.Add($"{what}: {fault.Message}"));
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public void Pipelined_requests_get_ordered_responses_until_connection_close()
    {
        const string Text = "Content-Type: text/plain; charset=utf-8\r\nContent-Length: 5\r\nConnection: ";
        Assert.Equal(
            $"HTTP/1.1 200 OK\r\n{Text}keep-alive\r\n\r\ntext\n"
                + $"HTTP/1.1 200 OK\r\n{Text}keep-alive\r\n\r\n"
                + "HTTP/1.1 200 OK\r\nContent-Type: t\r\nTransfer-Encoding: chunked\r\nConnection: keep-alive\r\n\r\n"
                + "3\r\none\r\nc\r\nand another.\r\n0\r\n\r\n"
                + $"HTTP/1.1 200 OK\r\n{Text}close\r\n\r\ntext\n",
            Send(
                "GET /text HTTP/1.1\r\n\r\nHEAD /text HTTP/1.1\r\n\r\nGET /pieces HTTP/1.1\r\n\r\n"
                    + "GET /text HTTP/1.1\r\nConnection: close\r\n\r\nGET /text HTTP/1.1\r\n\r\n"
            )
        );
    }

    [Fact]
    public void HTTP_1_0_client_gets_a_streamed_page_without_chunking() =>
        Assert.Equal(
            "HTTP/1.1 200 OK\r\nContent-Type: t\r\nConnection: close\r\n\r\noneand another.",
            Send("GET /pieces HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
        );

    [Theory]
    [InlineData("GET /nowhere HTTP/1.1\r\n\r\n", "HTTP/1.1 404 Not Found")]
    [InlineData("DELETE /text HTTP/1.1\r\n\r\n", "HTTP/1.1 405 Method Not Allowed")]
    [InlineData("hello\r\n\r\n", "HTTP/1.1 400 Bad Request")]
    public void Invalid_request_gets_the_matching_status_code(string request, string response) =>
        Assert.StartsWith(response, Send(request));

    [Fact]
    public void Unread_body_or_oversized_head_still_gets_a_response()
    {
        var body = new string('b', 200_000);
        Assert.StartsWith("HTTP/1.1 405", Send($"POST /text HTTP/1.1\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        Assert.StartsWith("HTTP/1.1 431", Send("GET /text HTTP/1.1\r\nA: " + new string('a', 20_000)));
    }

    [Fact]
    public void Failing_page_aborts_only_its_own_connection()
    {
        Assert.EndsWith("4\r\nhalf\r\n", Send("GET /broken HTTP/1.1\r\n\r\n"));
        Assert.Contains("the reason", Assert.Single(_faults));
        Assert.StartsWith("HTTP/1.1 200", Send("GET /text HTTP/1.1\r\n\r\n"));
    }

    [Theory, InlineData(""), InlineData("GET /te")]
    public async Task Connection_over_the_limit_replaces_the_longest_idle_one_and_stop_closes_all(string sentByIdleClient)
    {
        var server = new HttpServer(new IPEndPoint(IPAddress.Loopback, 0), Find, (_, _) => { });
        var clients = Enumerable.Range(0, 64).Select(_ => Connect(server)).ToList();
        clients[0].Send(Encoding.ASCII.GetBytes(sentByIdleClient));
        clients.Add(Connect(server));
        Assert.True(IsClosed(clients[0]));
        Assert.All(clients.Skip(1), client =>
        {
            client.Send("GET /text HTTP/1.1\r\n\r\n"u8);
            Assert.True(client.Receive(new byte[1000]) > 0);
        });
        await server.DisposeAsync();
        Assert.All(clients, client => Assert.True(IsClosed(client)));
        clients.ForEach(client => client.Dispose());
    }

    private static bool IsClosed(Socket client)
    {
        try
        {
            while (client.Receive(new byte[1000]) > 0) { }

            return true;
        }
        catch (SocketException)
        {
            return true;
        }
    }

    private static Task<HttpReply?> Find(string path) =>
        Task.FromResult(
            path switch
            {
                "/text" => HttpReply.FromText(200, "text"),
                "/pieces" => new HttpReply(200, "t", Chunks("one", "", "and another.")),
                "/broken" => new HttpReply(200, "t", Chunks("half", null)),
                _ => null,
            }
        );

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> Chunks(params string?[] chunks)
    {
        foreach (var chunk in chunks)
        {
            await Task.Yield();
            yield return Encoding.ASCII.GetBytes(chunk ?? throw new InvalidOperationException("the reason"));
        }
    }

    private static Socket Connect(HttpServer server)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 30_000 };
        socket.Connect(server.EndPoint);
        return socket;
    }

    // Sends the request, then returns everything received until the server closes the connection.
    private string Send(string request)
    {
        using var socket = Connect(_server);
        socket.Send(Encoding.ASCII.GetBytes(request));
        socket.Shutdown(SocketShutdown.Send);
        var response = new StringBuilder();
        var bytes = new byte[1000];
        while (socket.Receive(bytes) is > 0 and var count)
        {
            response.Append(Encoding.ASCII.GetString(bytes, 0, count));
        }

        return response.ToString();
    }
}
