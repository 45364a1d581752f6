using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>
/// Tests a node with several log directories. The expected behavior is that of Apache Kafka 4.3.1, except where Kafka fails to start.
/// </summary>
public sealed class LogDirsTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.With(["a", "b"]);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    [ConfigKey("log.dirs")]
    public async Task New_partitions_go_to_the_least_loaded_directory_and_survive_a_restart()
    {
        await _node.Start();
        _node.CreateTopic("t", partitions: 5);
        _node.CreateTopic("u", partitions: 3);
        Assert.Equal([4, 4], [ListPartitions("a").Length, ListPartitions("b").Length]);
        ProduceEverywhere("t", 5);
        await _node.Stop();
        foreach (var directory in (string[])["a", "b"])
        {
            Assert.True(File.Exists(_node.At($"{directory}/.kafka_cleanshutdown")));
            Assert.Equal(
                ListPartitions(directory).Order(StringComparer.Ordinal),
                File.ReadAllLines(_node.At($"{directory}/replication-offset-checkpoint"))[2..]
                    .Select(line => string.Join('-', line.Split(' ')[..2]))
                    .Order(StringComparer.Ordinal)
            );
        }

        await _node.Start();
        Assert.Equal([1L, 1, 1, 1, 1], Enumerable.Range(0, 5).Select(p => EndOffset("t", p)));
        Assert.Equal(["a", "b"], Describe().Select(r => Path.GetFileName(r.LogDir)));
        Assert.Equal(8, Describe().Sum(r => r.Topics.Sum(t => t.Partitions.Count)));
    }

    [Fact]
    public async Task Cordoned_directory_gets_no_new_partitions_until_it_is_uncordoned()
    {
        await _node.Start();
        Assert.Equal(ErrorCode.None, Cordon(_node.At("a")).ErrorCode);
        _node.CreateTopic("t", partitions: 4);
        Assert.Equal([0, 4], [ListPartitions("a").Length, ListPartitions("b").Length]);
        Assert.Equal([true, false], Describe().Select(r => r.IsCordoned));

        Assert.Equal(ErrorCode.None, Cordon("*").ErrorCode);
        using var client = _node.Connect();
        var rejected = client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = "v",
                        NumPartitions = 1,
                        ReplicationFactor = 1,
                    },
                ],
            },
            7
        );
        Assert.Equal(
            (
                ErrorCode.InvalidReplicationFactor,
                "Replication factor 1 cannot be met. No broker can take a new replica. Start a broker, or uncordon a log directory."
            ),
            (rejected.Topics[0].ErrorCode, rejected.Topics[0].ErrorMessage)
        );

        Assert.Equal(ErrorCode.None, Cordon("").ErrorCode);
        _node.CreateTopic("w", partitions: 4);
        Assert.Equal([4, 4], [ListPartitions("a").Length, ListPartitions("b").Length]);
    }

    [Theory]
    [InlineData("*,/elsewhere", "cordoned.log.dirs has 2 entries, including *. Use * alone, or list directories.")]
    [InlineData("/elsewhere", "Cannot cordon /elsewhere: not a log directory. Choose cordoned.log.dirs from log.dirs.")]
    public async Task Only_this_brokers_directories_can_be_cordoned(string value, string message)
    {
        await _node.Start();
        var rejected = Cordon(value);
        Assert.Equal((ErrorCode.InvalidRequest, message), (rejected.ErrorCode, rejected.ErrorMessage));
    }

    [Fact]
    public async Task Added_directory_is_formatted_for_the_existing_cluster()
    {
        _node.SetDirectories("a");
        await _node.Start();
        await _node.Stop();
        _node.SetDirectories("a", "b");
        await _node.Start();
        _node.CreateTopic("t", partitions: 2);
        Assert.Equal([1, 1], [ListPartitions("a").Length, ListPartitions("b").Length]);
        var (first, second) = (ReadMetaProperties("a"), ReadMetaProperties("b"));
        Assert.Equal(first["cluster.id"], second["cluster.id"]);
        Assert.Equal(first["node.id"], second["node.id"]);
        Assert.NotEqual(first["directory.id"], second["directory.id"]);
    }

    [Theory]
    [InlineData("cluster.id", "MkU3OEVBNTcwNTJENDM2Qg", "to cluster MkU3OEVBNTcwNTJENDM2Qg")]
    [InlineData("node.id", "77", "belongs to node 77")]
    [InlineData("directory.id", null, "have the same directory.id")]
    public async Task Inconsistent_directories_fail_the_startup(string key, string? value, string expectedMessage)
    {
        await _node.Start();
        await _node.Stop();
        var meta = ReadMetaProperties("b");
        meta[key] = value ?? ReadMetaProperties("a")[key];
        File.WriteAllLines(_node.At("b/meta.properties"), meta.Select(line => $"{line.Key}={line.Value}"));
        Assert.Contains(expectedMessage, await _node.AssertStartupFails());
    }

    [Theory]
    [InlineData("c,a,b", "is empty")]
    [InlineData("b,a", "the metadata log is in")]
    public async Task Reordering_log_dirs_requires_metadata_log_dir(string directories, string expectedMessage)
    {
        await _node.Start();
        await _node.Stop();
        _node.SetDirectories(directories.Split(','));
        Assert.Contains(expectedMessage, await _node.AssertStartupFails());
        _node.Settings.Add($"metadata.log.dir={_node.At("a")}");
        await _node.Start();
    }

    /// <summary><c>link</c> is a symbolic link to <c>a</c>.</summary>
    [PeerTheory(Need.Linux)]
    [InlineData("a,a/more", null, "a/more", "is inside", "a")]
    [InlineData("a/more,b,a", null, "a/more", "is inside", "a")]
    [InlineData("a,b/../a/more/", null, "a/more", "is inside", "a")]
    [InlineData("a,link/more", null, "link/more", "is inside", "a")]
    [InlineData("b,a,link", null, "a", "are the same directory", "link")]
    [InlineData("a,b", "a/meta", "a/meta", "is inside", "a")]
    [InlineData("a/logs,b", "a", "a/logs", "is inside", "a")]
    [InlineData("a,b", "link", "a", "are the same directory", "link")]
    public async Task Nested_or_identical_directories_fail_the_first_startup(
        string directories,
        string? metadata,
        string firstPath,
        string expectedMessage,
        string other
    )
    {
        Directory.CreateDirectory(_node.At("a"));
        File.CreateSymbolicLink(_node.At("link"), _node.At("a"));
        _node.SetDirectories(directories.Split(','));
        if (metadata is not null)
        {
            _node.Settings.Add($"metadata.log.dir={_node.At(metadata)}");
        }

        var error = await _node.AssertStartupFails();
        Assert.Contains(expectedMessage, error);
        Assert.Contains($"{_node.At(firstPath)} ", error);
        Assert.Contains($" {_node.At(other)}", error);
    }

    [Fact]
    public async Task Missing_directories_are_compared_by_path()
    {
        _node.SetDirectories("new/x", "new/x/y");
        Assert.Contains("is inside", await _node.AssertStartupFails());
        _node.SetDirectories("new/x", "new/xy");
        await _node.Start();
    }

    [Fact]
    public async Task Directory_paths_are_normalized()
    {
        _node.SetDirectories("a/", "b//");
        _node.Settings.Add($"metadata.log.dir={_node.At("c/../a")}");
        await _node.Start();
        Assert.Equal([_node.At("a"), _node.At("b")], Describe().Select(r => r.LogDir));
        Assert.Equal(ErrorCode.None, Cordon(_node.At("a")).ErrorCode);
        _node.CreateTopic("t", partitions: 2);
        Assert.Equal([0, 2], [ListPartitions("a").Length, ListPartitions("b").Length]);
        Assert.Equal(ErrorCode.None, Cordon(_node.At("b/")).ErrorCode);
        Assert.Equal([false, true], Describe().Select(r => r.IsCordoned));
        using var client = _node.Connect();
        var moved = client.Call<AlterReplicaLogDirsResponse>(
            new AlterReplicaLogDirsRequest { Dirs = [new() { Path = _node.At("a/"), Topics = [new() { Name = "t", Partitions = [0] }] }] },
            2
        );
        Assert.Equal(ErrorCode.None, moved.Results[0].Partitions[0].ErrorCode);
    }

    [Fact]
    [ConfigKey("metadata.log.dir")]
    public async Task Metadata_log_can_have_a_separate_directory()
    {
        _node.Settings.Add($"metadata.log.dir={_node.At("m")}");
        await _node.Start();
        _node.CreateTopic("t", partitions: 2);
        Assert.True(Directory.Exists(_node.At("m/__cluster_metadata-0")));
        Assert.Equal([0, 1, 1], [ListPartitions("m").Length, ListPartitions("a").Length, ListPartitions("b").Length]);
        Assert.Equal(["a", "b"], Describe().Select(r => Path.GetFileName(r.LogDir)));
        await _node.Stop();
        Assert.True(File.Exists(_node.At("m/.kafka_cleanshutdown")));
        await _node.Start();
        ProduceEverywhere("t", 2);
    }

    [Fact]
    public async Task Manually_moved_partition_is_used_in_its_new_directory()
    {
        await StartWithRecords();
        var name = ListPartitions("a")[0];
        Directory.Move(_node.At($"a/{name}"), _node.At($"b/{name}"));
        await _node.Start();
        Assert.Equal(1, EndOffset("t", ParsePartition(name)));
        Assert.Contains(name, ListPartitions("b"));
        await _node.Stop();

        // The metadata now has the new directory, so a copy in the old one is stray.
        LiveFolder.Copy(_node.At($"b/{name}"), _node.At($"a/{name}"));
        File.Delete(_node.At($"a/{name}/00000000000000000000.log"));
        await _node.Start();
        Assert.Equal(1, EndOffset("t", ParsePartition(name)));
        Assert.Contains(ListPartitions("a"), entry => entry.StartsWith(name + ".", StringComparison.Ordinal) && entry.EndsWith("-stray"));
    }

    [Fact]
    public async Task Partition_in_a_missing_directory_is_offline_and_not_recreated()
    {
        await StartWithRecords();
        var (online, offline) = (ParsePartition(ListPartitions("a")[0]), ParsePartition(ListPartitions("b")[0]));
        _node.SetDirectories("a");
        await _node.Start();
        ErrorCode[] errors = [Leader("t", online).ErrorCode, Leader("t", offline).ErrorCode];
        Assert.Equal([ErrorCode.None, ErrorCode.LeaderNotAvailable], errors);
        Assert.Equal([1], Leader("t", offline).OfflineReplicas);
        Assert.DoesNotContain($"t-{offline}", ListPartitions("a"));
        Assert.Contains("it is offline until its directory is restored", _node.Log);
        await _node.Stop();

        _node.SetDirectories("a", "b");
        await _node.Start();

        // The election follows the broker's report of the directory, which startup does not wait for.
        Polling.Until(() => Leader("t", offline).ErrorCode == ErrorCode.None);
        Assert.Equal(1, EndOffset("t", offline));
    }

    [Theory]
    [InlineData(""), InlineData("version: 0\ntopic_id: nobody"), InlineData("version: 9\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ")]
    [Trait("Category", "Slow")]
    public async Task Partition_with_corrupt_metadata_file_is_untouched_until_it_is_repaired(string corrupt)
    {
        await StartWithRecords();
        var name = ListPartitions("a")[0];
        var path = _node.At($"a/{name}/partition.metadata");
        var good = File.ReadAllText(path);
        File.WriteAllText(path, corrupt);
        await _node.Start();
        Assert.Contains($"{name} is offline: {_node.At("a")}/{name} has a corrupt partition.metadata", _node.Log);
        Assert.All(ListPartitions("a").Concat(ListPartitions("b")).Where(other => other != name), other =>
            Assert.Equal(1, EndOffset("t", ParsePartition(other)))
        );
        using (var client = _node.Connect())
        {
            Assert.NotEqual(ErrorCode.None, client.Produce("t", ParsePartition(name), PartitionServer.Batch("y")).ErrorCode);
        }

        await _node.Stop();
        Assert.Equal((corrupt, 4), (File.ReadAllText(path), ListPartitions("a").Concat(ListPartitions("b")).Count()));
        File.WriteAllText(path, good);
        await _node.Start();
        Assert.Equal(1, EndOffset("t", ParsePartition(name)));
    }

    [Fact]
    public async Task Corrupt_partition_of_an_unknown_topic_is_renamed_as_stray()
    {
        await StartWithRecords();
        Directory.CreateDirectory(_node.At("a/gone-0"));
        File.WriteAllText(_node.At("a/gone-0/partition.metadata"), "?");
        await _node.Start();
        Assert.Contains(ListPartitions("a"), entry => entry.StartsWith("gone-0.", StringComparison.Ordinal) && entry.EndsWith("-stray"));
    }

    [Fact]
    public async Task Corrupt_checkpoint_takes_only_its_directory_offline()
    {
        await StartWithRecords();
        var (online, offline) = (ParsePartition(ListPartitions("a")[0]), ParsePartition(ListPartitions("b")[0]));
        File.WriteAllText(_node.At("b/log-start-offset-checkpoint"), "0\nmany\n");
        await _node.Start();
        Assert.Equal([ErrorCode.None, ErrorCode.KafkaStorageError], Describe().Select(r => r.ErrorCode));
        Assert.Equal(1, EndOffset("t", online));
        Assert.Equal(ErrorCode.LeaderNotAvailable, Leader("t", offline).ErrorCode);
        _node.CreateTopic("u", partitions: 2);
        Assert.Contains("u-1", ListPartitions("a"));
        using var client = _node.Connect();
        var move = new AlterReplicaLogDirsRequest
        {
            Dirs = [new() { Path = _node.At("b"), Topics = [new() { Name = "t", Partitions = [online] }] }],
        };
        var rejected = client.Call<AlterReplicaLogDirsResponse>(move, 2).Results[0].Partitions[0];
        Assert.Equal(ErrorCode.KafkaStorageError, rejected.ErrorCode);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Startup_fails_without_the_metadata_disk_or_without_any_log_directory(bool failsMetadataDisk)
    {
        _node.Settings.Add($"metadata.log.dir={_node.At("m")}");
        await _node.Start();
        await _node.Stop();
        var disk = new FaultyDisk(new FileDisk());
        disk.Before = (call, path) =>
        {
            if (path.StartsWith(_node.At("m"), StringComparison.Ordinal) == failsMetadataDisk)
            {
                throw new IOException($"{call} {path}: EIO, the test fails it", 5);
            }
        };
        _node.Disk = disk;
        Assert.Contains("the test fails it", (await Assert.ThrowsAsync<IOException>(_node.Start)).Message);
        disk.Before = null;
        await _node.Start();
        Assert.Equal([ErrorCode.None, ErrorCode.None], Describe().Select(r => r.ErrorCode));
    }

    private static int ParsePartition(string directory) =>
        int.Parse(directory.Split('-')[^1], System.Globalization.CultureInfo.InvariantCulture);

    // Creates four partitions of "t", two per directory, with one record each, and stops the node cleanly.
    private async Task StartWithRecords()
    {
        await _node.Start();
        _node.CreateTopic("t", partitions: 4);
        ProduceEverywhere("t", 4);
        await _node.Stop();
    }

    private void ProduceEverywhere(string topic, int partitions)
    {
        using var client = _node.Connect();
        for (var partition = 0; partition < partitions; partition++)
        {
            Assert.Equal(ErrorCode.None, client.Produce(topic, partition, PartitionServer.Batch("x")).ErrorCode);
        }
    }

    private string[] ListPartitions(string directory) =>
        [.. Directory.GetDirectories(_node.At(directory)).Select(d => Path.GetFileName(d)!).Where(d => d[0] != '_').Order()];

    private Dictionary<string, string> ReadMetaProperties(string directory) =>
        File.ReadAllLines(_node.At($"{directory}/meta.properties"))
            .Where(line => line.Contains('='))
            .Select(line => line.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => parts[1]);

    private List<DescribeLogDirsResponse.DescribeLogDirsResult> Describe()
    {
        using var client = _node.Connect();
        return client.Call<DescribeLogDirsResponse>(new DescribeLogDirsRequest { Topics = null }, 5).Results;
    }

    private MetadataResponse.MetadataResponsePartition Leader(string topic, int partition)
    {
        using var client = _node.Connect();
        return client
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic }] }, 12)
            .Topics[0]
            .Partitions.Single(p => p.PartitionIndex == partition);
    }

    private long EndOffset(string topic, int partition)
    {
        // A partition that was offline gets its leader shortly after the broker has registered.
        using var client = _node.Connect();
        var response = Polling.Retry(
            () =>
                client
                    .Call<ListOffsetsResponse>(
                        new ListOffsetsRequest
                        {
                            ReplicaId = -1,
                            Topics =
                            [
                                new()
                                {
                                    Name = topic,
                                    Partitions =
                                    [
                                        new()
                                        {
                                            PartitionIndex = partition,
                                            CurrentLeaderEpoch = -1,
                                            Timestamp = -1,
                                        },
                                    ],
                                },
                            ],
                        },
                        7
                    )
                    .Topics[0]
                    .Partitions[0],
            response => response.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.OffsetNotAvailable
        );
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.Offset;
    }

    private IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Cordon(string directories)
    {
        using var client = _node.Connect();
        return client
            .Call<IncrementalAlterConfigsResponse>(
                new IncrementalAlterConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = 4,
                            ResourceName = "1",
                            Configs = [new() { Name = "cordoned.log.dirs", Value = directories }],
                        },
                    ],
                },
                1
            )
            .Responses[0];
    }
}
