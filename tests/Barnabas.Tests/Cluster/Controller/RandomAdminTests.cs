using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Compares random admin requests with a model, across restarts, crashes and snapshots.</summary>
public sealed class RandomAdminTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Metadata_matches_the_model_across_restarts(ulong seed)
    {
        var random = new Randomness(seed);
        var log = new MetadataLogConfig(SegmentBytes: 4000, SnapshotAfterBytes: 2000, RetentionBytes: 6000);
        using var fixture = new QuorumFixture(log: log, seed: seed) { Disk = new FailingDisk(new FileDisk()) { SkipsSyncs = true } };
        fixture.Format().Start();
        var epoch = fixture.Register();
        var model = new Model();
        for (var step = 0; step < 400; step++)
        {
            if (random.Chance(0.04))
            {
                var before = fixture.Fingerprint();
                var end = fixture.Image.EndOffset;
                var isClean = random.Chance(0.5);
                if (isClean)
                {
                    fixture.Stop();
                }

                fixture.Start();
                Assert.Equal(before, fixture.Fingerprint());
                Assert.Equal(end, fixture.Image.EndOffset);
                epoch = fixture.Register(isClean ? epoch : -1);
            }
            else
            {
                model.Step(fixture, random, epoch);
            }

            model.Check(fixture.Image);
        }

        var snapshots = Directory.GetFiles(fixture.MetadataDirectory, "*.checkpoint").Length;
        Assert.True(snapshots is > 0 and < 6, $"{snapshots} snapshots: they were not created or not deleted");
        Assert.False(
            File.Exists(Path.Join(fixture.MetadataDirectory, "00000000000000000000.log")),
            "the first log segment was never deleted"
        );
        fixture.Stop();
    }

    /// <summary>The expected metadata.</summary>
    private sealed class Model
    {
        private readonly SortedDictionary<string, int> _topics = new(StringComparer.Ordinal);
        private readonly Dictionary<(string Topic, string Key), string> _configs = [];
        private long _producerIds;

        public void Step(QuorumFixture fixture, Randomness random, long epoch)
        {
            var name = $"t{random.Next(12)}";
            switch (random.Next(5))
            {
                case 0 or 1:
                    Create(fixture, name, random.Next(4));
                    break;
                case 2:
                    Delete(fixture, name);
                    break;
                case 3:
                    Configure(fixture, name, $"key{random.Next(3)}", random.Chance(0.3) ? null : $"{random.Next(100)}");
                    break;
                default:
                    Extend(fixture, name, random.Next(6));
                    var request = new AllocateProducerIdsRequest { BrokerId = QuorumFixture.NodeId, BrokerEpoch = epoch };
                    var block = fixture.Send<AllocateProducerIdsResponse>(request);
                    Assert.Equal((_producerIds, 1000), (block.ProducerIdStart, block.ProducerIdLen));
                    _producerIds += 1000;
                    break;
            }
        }

        public void Check(MetadataImage image)
        {
            Assert.Equal(_topics.Select(t => (t.Key, t.Value)), image.Topics.All.Select(t => (t.Name, t.Partitions.Length)));
            Assert.Equal(_topics.Values.Sum(), image.Topics.PartitionCount);
            Assert.Equal(_configs.Count, image.Configs.All.Where(c => c.Resource.Kind == ConfigKind.Topic).Sum(c => c.Values.Count));
            foreach (var ((topic, key), value) in _configs)
            {
                Assert.Equal(value, image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), key));
            }

            Assert.Equal(_producerIds, image.NextProducerId);
        }

        private void Create(QuorumFixture fixture, string name, int partitions)
        {
            var expected =
                _topics.ContainsKey(name) ? ErrorCode.TopicAlreadyExists
                : partitions == 0 ? ErrorCode.InvalidPartitions
                : ErrorCode.None;
            Assert.Equal(expected, fixture.Create(name, partitions).ErrorCode);
            if (expected == ErrorCode.None)
            {
                _topics[name] = partitions;
            }
        }

        private void Delete(QuorumFixture fixture, string name)
        {
            var request = new DeleteTopicsRequest { Topics = [new() { Name = name }] };
            var response = fixture.Send<DeleteTopicsResponse>(request);
            Assert.Equal(_topics.Remove(name) ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition, response.Responses[0].ErrorCode);
            foreach (var gone in _configs.Keys.Where(config => config.Topic == name).ToList())
            {
                _configs.Remove(gone);
            }
        }

        private void Configure(QuorumFixture fixture, string name, string key, string? value)
        {
            var request = new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = name,
                        Configs =
                        [
                            new()
                            {
                                Name = key,
                                ConfigOperation = value is null ? (sbyte)1 : (sbyte)0,
                                Value = value,
                            },
                        ],
                    },
                ],
            };
            var response = fixture.Send<IncrementalAlterConfigsResponse>(request);
            var exists = _topics.ContainsKey(name);
            Assert.Equal(exists ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition, response.Responses[0].ErrorCode);
            if (exists && value is not null)
            {
                _configs[(name, key)] = value;
            }
            else
            {
                _configs.Remove((name, key));
            }
        }

        private void Extend(QuorumFixture fixture, string name, int count)
        {
            var request = new CreatePartitionsRequest
            {
                Topics =
                [
                    new()
                    {
                        Name = name,
                        Count = count,
                        Assignments = null,
                    },
                ],
            };
            var response = fixture.Send<CreatePartitionsResponse>(request);
            var expected =
                !_topics.TryGetValue(name, out var now) ? ErrorCode.UnknownTopicOrPartition
                : count <= now ? ErrorCode.InvalidPartitions
                : ErrorCode.None;
            Assert.Equal(expected, response.Results[0].ErrorCode);
            if (expected == ErrorCode.None)
            {
                _topics[name] = count;
            }
        }
    }
}
