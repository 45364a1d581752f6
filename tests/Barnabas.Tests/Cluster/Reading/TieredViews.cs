using System.Runtime.CompilerServices;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Tests.Cluster.LogManagement;

namespace Barnabas.Tests.Cluster.Reading;

/// <summary>Publishes views whose two start offsets differ, without a store. The log's next view has all segments again.</summary>
internal static class TieredViews
{
    /// <summary>Writes the offsets 0 to 3 and 4 to 5 to two segments of an empty replica.</summary>
    public static void Fill(CleanerFixture logs, Replica replica)
    {
        logs.Append(replica, "a=0", "b=1", "c=2", "d=3");
        logs.Roll(replica);
        logs.Append(replica, "e=4", "f=5");
    }

    /// <summary>Hides the first segment. Its offsets become remote, or a gap if the log is not tiered.</summary>
    public static void HideFirstSegment(Replica replica, long logStart = 0, bool isTiered = true)
    {
        var view = replica.View;
        var layout = view.Layout with
        {
            Segments = view.Segments[1..],
            LogStartOffset = logStart,
            FirstDirtyOffset = -1,
            IsTiered = isTiered,
        };
        GetPublishedView(replica.Log).Write(view with { Layout = layout });
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_view")]
    private static extern ref PublishedView GetPublishedView(PartitionLog log);
}
