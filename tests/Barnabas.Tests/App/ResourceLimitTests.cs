using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.App;

/// <summary>Runs the executable with low resource limits.</summary>
public sealed class ResourceLimitTests : IDisposable
{
    private const int MaxOpenFiles = 250;
    private static readonly TimeSpan Timeout = Polling.Limit;
    private readonly string _folder = Directory.CreateTempSubdirectory("barnabas-scarce-").FullName;

    private readonly List<Process> _processes = [];

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            if (!process.HasExited)
            {
                process.Kill();
                process.WaitForExit(Timeout);
            }

            process.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    [PeerFact(Need.Linux)]
    public async Task Low_file_limit_rejects_connections_and_large_topics_but_not_writes()
    {
        var process = Start($"ulimit -n {MaxOpenFiles}");
        var address = await WaitUntilReady(process);
        using var first = new TestClient(address);
        Assert.Equal((ErrorCode.None, null), Create(first, "before", 1));
        var held = new List<TestClient>();
        var rejected = 0;
        while (rejected < 3)
        {
            var client = new TestClient(address);
            if (IsServed(client))
            {
                held.Add(client);
                Assert.InRange(held.Count, 0, MaxOpenFiles);
            }
            else
            {
                rejected++;
                client.Dispose();
            }
        }

        Assert.Equal((ErrorCode.None, null), Create(first, "small", 1));
        var (error, message) = Create(first, "large", MaxOpenFiles);
        Assert.Equal(ErrorCode.PolicyViolation, error);
        Assert.Contains("ulimit -n", message);
        Assert.Equal(ErrorCode.None, first.Produce("small", 0, PartitionServer.Batch("x")).ErrorCode);
        held.ForEach(client => client.Dispose());
        Polling.Until(
            () =>
            {
                using var late = new TestClient(address);
                return IsServed(late);
            },
            "a new connection is accepted after the others were closed");
        var (code, output, errors) = await Terminate(process);
        Assert.Equal((0, ""), (code, errors));
        Assert.Equal(2, output.Split("rejecting new connections:").Length);
    }

    [PeerFact(Need.Linux)]
    public async Task Out_of_memory_ends_the_process_with_one_line()
    {
        var process = Start("export DOTNET_GCHeapHardLimit=3000000"); // 48 MiB; the number is hexadecimal.
        using var client = new TestClient(await WaitUntilReady(process));
        var errors = process.StandardError.ReadToEndAsync();
        client.SendMessage(
            new MetadataRequest
            {
                Topics = [.. Enumerable.Range(0, 1_000_000).Select(i => new MetadataRequest.MetadataRequestTopic { Name = "t" })],
            },
            9);
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(1, process.ExitCode);
        Assert.StartsWith("barnabas: out of memory", await errors);
        Assert.Single((await errors).TrimEnd().Split('\n'));
    }

    private static (ErrorCode Error, string? Message) Create(TestClient client, string name, int partitions)
    {
        var created = client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                TimeoutMs = 30_000, Topics = [new() { Name = name, NumPartitions = partitions, ReplicationFactor = 1 }],
            },
            7).Topics[0];
        return (created.ErrorCode, created.ErrorMessage);
    }

    private static bool IsServed(TestClient client)
    {
        try
        {
            client.SendMessage(new MetadataRequest { Topics = [] }, 9);
            return client.Receive() is not null;
        }
        catch (System.Net.Sockets.SocketException)
        {
            return false;
        }
    }

    private static async Task<IPEndPoint> WaitUntilReady(Process process)
    {
        while (true)
        {
            var line = await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout);
            Assert.True(line is not null, "the process exited: " + (line is null ? await process.StandardError.ReadToEndAsync() : ""));
            var entry = JsonDocument.Parse(line!).RootElement;
            if (entry.GetProperty("message").GetString() == "ready")
            {
                return IPEndPoint.Parse(entry.GetProperty("clients")[0].GetString()!);
            }
        }
    }

    private static async Task<(int Code, string Output, string Errors)> Terminate(Process process)
    {
        using var kill = Programs.Start("kill", ["-TERM", $"{process.Id}"]);
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync().WaitAsync(Timeout);
        return (process.ExitCode, await output, await errors);
    }

    private Process Start(string limit)
    {
        var process = Programs.Start(new ProcessStartInfo(
            "/bin/sh",
            [
                "-c", $"{limit}; exec \"$0\" \"$@\"", ProgramTests.Program, "start", "--listen", "127.0.0.1:0", "--data",
                Path.Combine(_folder, "d"),
            ])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        _processes.Add(process);
        return process;
    }
}
