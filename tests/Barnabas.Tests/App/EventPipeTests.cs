using System.Diagnostics.Tracing;
using System.Text;
using System.Text.Json;
using Barnabas.Broker.Config;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Microsoft.Diagnostics.NETCore.Client;

namespace Barnabas.Tests.App;

/// <summary>Reads the meters of the running process over EventPipe, as dotnet-counters does.</summary>
public sealed class EventPipeTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Meters_are_readable_over_EventPipe()
    {
        using var process = ProgramTests.Start("start", "--listen", "127.0.0.1:0", "--data", _folder.At("d"));
        var line = await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout);
        while (JsonDocument.Parse(line!).RootElement.GetProperty("message").GetString() != "ready")
        {
            line = await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout);
        }

        Assert.True(HostAndPort.TryParse(JsonDocument.Parse(line!).RootElement.GetProperty("clients")[0].GetString()!, out var address));
        using var client = new TestClient(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, address.Port));
        client.Send(TestClient.Frame(ApiKey.ApiVersions, 0, 1, []));
        client.Receive();

        var provider = new EventPipeProvider(
            "System.Diagnostics.Metrics",
            EventLevel.Informational,
            2,
            new Dictionary<string, string>
            {
                ["SessionId"] = Guid.NewGuid().ToString(),
                ["Metrics"] = "Barnabas",
                ["RefreshInterval"] = "1",
                ["MaxTimeSeries"] = "1000",
                ["MaxHistograms"] = "10",
            }
        );
        var session = await Task.Run(() => new DiagnosticsClient(process.Id).StartEventPipeSession(provider)).WaitAsync(Timeout);
        await ReadUntil(session.EventStream, "barnabas.requests", "ApiVersions", "barnabas.loop.turns").WaitAsync(Timeout);

        process.Kill();
        await process.WaitForExitAsync().WaitAsync(Timeout);
        session.Dispose();
    }

    /// <summary>Reads the trace until it contains all of the texts. Strings in events are UTF-16.</summary>
    private static async Task ReadUntil(Stream events, params string[] texts)
    {
        var seen = new MemoryStream();
        var buffer = new byte[64 * 1024];
        while (texts.Any(text => seen.GetBuffer().AsSpan(0, (int)seen.Length).IndexOf(Encoding.Unicode.GetBytes(text)) < 0))
        {
            var count = await events.ReadAsync(buffer);
            Assert.True(count > 0, "the trace ended before the meters were reported");
            seen.Write(buffer.AsSpan(0, count));
        }
    }
}
