using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Checks that a controller that is killed at any disk operation restarts with every acknowledged change.</summary>
[Trait("Category", "Slow")]
public sealed class ControllerCrashTests
{
    [Fact]
    public void Crash_at_any_disk_operation_preserves_acknowledged_changes()
    {
        var crashes = 0;
        for (var operations = 0; ; operations++)
        {
            var log = new MetadataLogConfig(SegmentBytes: 1000, SnapshotAfterBytes: 700, RetentionBytes: 2500);
            using var fixture = new QuorumFixture(log: log);
            var disk = new FailingDisk(new FileDisk())
            {
                FailAt = operations + 1,
                TearsWrites = true,
                SkipsSyncs = true,
            };
            fixture.Disk = disk;
            var acknowledged = new List<string>();
            var isFormatted = RunUntilCrash(fixture, acknowledged);
            if (!disk.HasCrashed)
            {
                Assert.True(crashes > 60, $"only {crashes} crash points");
                return;
            }

            crashes++;
            fixture.Disk = new FailingDisk(new FileDisk()) { SkipsSyncs = true };
            if (!isFormatted)
            {
                // Formatting did not complete, so it is repeated.
                fixture.Format();
            }

            fixture.Start();
            fixture.Register();
            Assert.All(acknowledged, name => Assert.True(fixture.Image.Topics.Find(name) is not null, $"{name} lost at {operations}"));
            Assert.Equal(ErrorCode.None, fixture.Create("after").ErrorCode);
            fixture.Stop();
        }
    }

    private static bool RunUntilCrash(QuorumFixture fixture, List<string> acknowledged)
    {
        var isFormatted = false;
        try
        {
            fixture.Format();
            isFormatted = true;
            fixture.Start(pump: false);
            fixture.Host.Pump();
            for (var i = 0; i < 12 && fixture.Failures.Count == 0; i++)
            {
                SendRequest(fixture, i == 0 ? null : $"topic-{i}", acknowledged);
            }

            fixture.Stop();
        }
        catch (IOException)
        {
            // The simulated crash happened during formatting or loading.
        }

        return isFormatted;
    }

    private static void SendRequest(QuorumFixture fixture, string? topic, List<string> acknowledged)
    {
        if (topic is null)
        {
            var registration = fixture.CreateRegistration();
            fixture.BeginSend<BrokerRegistrationResponse>(registration, (_, response) =>
            {
                if (response is not null)
                {
                    var heartbeat = new BrokerHeartbeatRequest
                    {
                        BrokerId = 1,
                        BrokerEpoch = response.BrokerEpoch,
                        CurrentMetadataOffset = response.BrokerEpoch,
                    };
                    fixture.BeginSend<BrokerHeartbeatResponse>(heartbeat, (_, _) => { });
                }
            });
        }
        else
        {
            var request = QuorumFixture.CreateTopicRequest(topic, 2);
            fixture.BeginSend<CreateTopicsResponse>(request, (error, response) =>
            {
                if (error == ErrorCode.None && response!.Topics[0].ErrorCode == ErrorCode.None)
                {
                    acknowledged.Add(topic);
                }
            });
        }

        fixture.Host.Pump();
    }
}
