using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Barnabas.Client.Schemas;
using Barnabas.Operations.Decoding;
using Barnabas.Shared;

namespace Barnabas.Tests.Registry.Decoding;

/// <summary>An external registry with any responses, which records its requests. A path without a response is missing.</summary>
internal sealed class StubRegistry : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public StubRegistry()
    {
        _listener.Start();
        _ = ServeAsync();
    }

    public ConcurrentDictionary<string, string> Responses { get; } = [];

    public ConcurrentQueue<string> Requests { get; } = [];

    public string Url => $"http://{_listener.LocalEndpoint}/";

    public void Add(int id, string schema) => Responses[$"/schemas/ids/{id}"] = JsonSerializer.Serialize(new { schema });

    public SchemaCatalog Open(CodecCache cache) =>
        new(new RegistryTransport([new(Url)], new(), () => null, Polling.Limit, Assert.Fail), cache);

    public void Dispose() => _listener.Dispose();

    private async Task ServeAsync()
    {
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync();
            using var reader = new StreamReader(client.GetStream());
            var path = (await reader.ReadLineAsync())!.Split(' ', '?')[1];
            while (await reader.ReadLineAsync() is { Length: > 0 }) { }

            Requests.Enqueue(path);
            var (status, body) = Responses.TryGetValue(path, out var found) ? (200, found) : (404, """{"error_code":40403}""");
            var head = $"HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {Encoding.UTF8.GetByteCount(body)}\r\n\r\n";
            await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(head + body));
        }
    }
}
