using Barnabas.Tests.Cluster.LogManagement.Moves;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Only a committed record deletes a partition's files.</summary>
public sealed class SnapshotRemovalTests
{
    [Theory, InlineData(true), InlineData(false)]
    public void Topic_missing_from_a_snapshot_is_marked_stray_and_topic_removed_by_a_record_is_deleted(bool isSnapshot)
    {
        using var fixture = new MovesFixture();
        var topic = fixture.CreateTopic("t");
        fixture.Fill(1);
        fixture.PublishesSnapshots = isSnapshot;
        fixture.DeleteTopic(topic);
        fixture.Advance(10);
        Assert.Null(fixture.Find());
        Assert.Equal(isSnapshot ? 1 : 0, fixture.ListDirectory("a").Count(name => name.EndsWith("-stray", StringComparison.Ordinal)));
    }
}
