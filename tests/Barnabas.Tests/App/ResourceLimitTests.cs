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
    private readonly TempFolder _folder = new();

    private readonly List<Process> _processes = [];
    private string _startup = ""; // The last process's log up to its ready line.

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

        _folder.Dispose();
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Low_file_limit_rejects_connections_but_not_topics_or_writes()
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
        Assert.Equal((ErrorCode.None, null), Create(first, "large", MaxOpenFiles));
        Polling.Until(
            () => first.Produce("large", MaxOpenFiles - 1, PartitionServer.Batch("x")).ErrorCode == ErrorCode.None,
            "the last partition accepts a record"
        );
        Assert.Equal(ErrorCode.None, first.Produce("small", 0, PartitionServer.Batch("x")).ErrorCode);
        var report = first.Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Conditions }, 0);
        Assert.Contains(report.Conditions, each => each.Cause.Contains("new connections: out of file descriptors"));
        held.ForEach(client => client.Dispose());
        Polling.Until(
            () =>
            {
                using var late = new TestClient(address);
                return IsServed(late);
            },
            "a new connection is accepted after the others were closed"
        );
        var (code, output, errors) = await Terminate(process);
        Assert.Equal((0, ""), (code, errors));
        Assert.Equal(2, output.Split("rejecting new connections:").Length);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Three_times_more_partitions_than_descriptors_survive_a_crash_and_a_clean_restart()
    {
        const int Limit = 400,
            Partitions = 3 * Limit; // The managed runtime alone holds about 130 descriptors.
        var indexes = Enumerable.Range(0, Partitions).ToList();
        for (var run = 0; run < 3; run++)
        {
            var process = Start($"ulimit -n {Limit}");
            using var client = new TestClient(await WaitUntilReady(process));
            Assert.Equal(run == 0 ? ErrorCode.None : ErrorCode.TopicAlreadyExists, Create(client, "t", Partitions).Error);
            ProduceToAll(client, indexes, suffix: $"{run}");
            var fetched = client.Call<FetchResponse>(PartitionServer.Fetch(0, [.. indexes.Select(i => (i, 0L))]), 12);
            Assert.Equal(
                indexes.SelectMany(i => Enumerable.Range(0, run + 1).Select(earlier => $"{i} {earlier}")),
                fetched.Responses[0].Partitions.SelectMany(partition => PartitionServer.Values(partition.Records!))
            );
            if (run == 0)
            {
                process.Kill();
                await process.WaitForExitAsync().WaitAsync(Timeout);
            }
            else
            {
                var (code, output, errors) = await Terminate(process);
                Assert.Equal((0, ""), (code, errors));
                Assert.Equal(run == 1, (_startup + output).Contains("logs in the background", StringComparison.Ordinal));
                Assert.True(File.Exists(Path.Combine(_folder.Path, "d", ".kafka_cleanshutdown")));
            }
        }
    }

    [PeerFact(Need.Linux)]
    [ConfigKey("barnabas.log.max.open.files")]
    [Trait("Category", "Slow")]
    public async Task Configured_limit_bounds_the_open_segment_files()
    {
        var process = Start("export KAFKA_BARNABAS_LOG_MAX_OPEN_FILES=5");
        using var client = new TestClient(await WaitUntilReady(process));
        Assert.Equal((ErrorCode.None, null), Create(client, "t", 40));
        ProduceToAll(client, [.. Enumerable.Range(0, 40)], suffix: "");
        Polling.Until(
            () =>
                Directory
                    .GetFiles($"/proc/{process.Id}/fd")
                    .Count(link => new FileInfo(link).LinkTarget?.Contains("/d/t-", StringComparison.Ordinal) == true)
                    is > 0
                        and <= 6,
            "at most six segment files are open"
        );
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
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
            9
        );
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(1, process.ExitCode);
        Assert.StartsWith("barnabas: out of memory", await errors);
        Assert.Single((await errors).TrimEnd().Split('\n'));
    }

    private static (ErrorCode Error, string? Message) Create(TestClient client, string name, int partitions)
    {
        var created = client
            .Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    TimeoutMs = 30_000,
                    Topics =
                    [
                        new()
                        {
                            Name = name,
                            NumPartitions = partitions,
                            ReplicationFactor = 1,
                        },
                    ],
                },
                7
            )
            .Topics[0];
        return (created.ErrorCode, created.ErrorMessage);
    }

    // Writes one record to each partition of topic t, and retries those that are not served yet.
    private static void ProduceToAll(TestClient client, List<int> partitions, string suffix) =>
        Polling.Until(() =>
        {
            var request = PartitionServer.Produce(-1, [.. partitions.Select(i => (i, PartitionServer.Batch($"{i} {suffix}")))]);
            var failed = client
                .Call<ProduceResponse>(request, 9)
                .Responses[0]
                .PartitionResponses.FindAll(r => r.ErrorCode != ErrorCode.None);
            Assert.All(failed, response => Assert.Equal(ErrorCode.NotLeaderOrFollower, response.ErrorCode));
            partitions = failed.ConvertAll(response => response.Index);
            return partitions.Count == 0;
        });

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

    private async Task<IPEndPoint> WaitUntilReady(Process process)
    {
        _startup = "";
        while (true)
        {
            var line = await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout);
            Assert.True(line is not null, "the process exited: " + (line is null ? await process.StandardError.ReadToEndAsync() : ""));
            _startup += line;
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
        var process = Programs.Start(
            new ProcessStartInfo(
                "/bin/sh",
                ["-c", $"{limit}; exec \"$0\" \"$@\"", ProgramTests.Program, "start", "--listen", "127.0.0.1:0", "--data", _folder.At("d")]
            )
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        _processes.Add(process);
        return process;
    }
}
