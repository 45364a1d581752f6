using Barnabas.Base.Bytes;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that the throttle time is patched into the correct field of each encoded response.</summary>
public sealed class ThrottleFieldTests
{
    private const int WaitMs = 12_345;

    [Fact]
    public void Throttle_time_is_written_to_every_response_that_has_the_field()
    {
        var without = new List<(string Name, short Version)>();
        foreach (var api in ApiTable.All.ToArray().Where(api => api.Key != ApiKey.Produce))
        {
            var type = ApiTable.ResponseSchema(api.Key);
            for (var version = api.Lowest; version <= api.Highest; version++)
            {
                using var frame = new ByteWriter();
                frame.WriteInt64(0); // The size prefix and correlation ID.
                if (api.ResponseHeaderVersion(version) >= 1)
                {
                    frame.WriteUInt8(0);
                }

                var bodyAt = frame.Length;
                Example(type.Name).Write(frame, version);
                var at = ThrottleField.Find(api, version, frame.Written, bodyAt);
                if (at < 0)
                {
                    without.Add((api.Name, version));
                    continue;
                }

                System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(frame.At(at, sizeof(int)), WaitMs);
                var reader = new ByteReader(frame.Written[bodyAt..]);
                var decoded = ApiTable.ReadResponse(api.Key, ref reader, version);
                Assert.Equal(
                    (api.Name, version, WaitMs),
                    (api.Name, version, decoded.GetType().GetProperty("ThrottleTimeMs")!.GetValue(decoded))
                );
            }
        }

        Assert.Equal(
            Without,
            string.Join(
                ", ",
                without
                    .GroupBy(entry => entry.Name)
                    .Select(versions =>
                        $"{versions.Key} {versions.First().Version}{(versions.Count() > 1 ? $" to {versions.Last().Version}" : "")}"
                    )
            )
        );
    }

    /// <summary>The versions that predate quotas, and the APIs that only brokers and controllers use.</summary>
    private const string Without =
        "ListOffsets 1, Metadata 0 to 2, OffsetCommit 2, OffsetFetch 1 to 2, FindCoordinator 0, JoinGroup 0 to 1, Heartbeat 0, "
        + "LeaveGroup 0, SyncGroup 0, DescribeGroups 0, ListGroups 0, SaslHandshake 0 to 1, ApiVersions 0, WriteTxnMarkers 1 to 2, "
        + "SaslAuthenticate 0 to 2, Vote 0 to 2, BeginQuorumEpoch 0 to 1, EndQuorumEpoch 0 to 1, DescribeQuorum 0 to 2, "
        + "Envelope 0, InitializeShareGroupState 0, ReadShareGroupState 0, WriteShareGroupState 0 to 1, DeleteShareGroupState 0, "
        + "ReadShareGroupStateSummary 0 to 1";

    /// <summary>Creates a response with non-empty lists, so that the fields after them are not at their default positions.</summary>
    private static IMessage Example(string name)
    {
        var message = (IMessage)Activator.CreateInstance(typeof(ApiTable).Assembly.GetType($"Barnabas.Messages.{name}")!)!;
        if (message is ApiVersionsResponse versions)
        {
            versions.ApiKeys = [new() { ApiKey = 1, MaxVersion = 3 }, new() { ApiKey = 2, MaxVersion = 3 }];
        }

        return message;
    }
}
