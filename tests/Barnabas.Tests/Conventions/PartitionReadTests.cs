using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>
/// Checks that records are read through <c>PartitionReader</c>, so that no feature takes the local log for the whole log.
/// </summary>
[Trait("Category", "Slow")]
public sealed class PartitionReadTests
{
    /// <summary>The files that may read the local log directly, each for a reason.</summary>
    private static readonly string[] DirectReaders =
    [
        // This is the reader.
        "src/Barnabas.Cluster/Reading/PartitionReader.cs",
        // A move between directories copies exactly the local segments.
        "src/Barnabas.Log/Copying/LogCopy.cs",
        // Tiering compares local batches with their remote copy.
        "src/Barnabas.Log/Lookups/HeaderScan.cs",
        "src/Barnabas.Log/Tiering/CopyComparison.cs",
        // The metadata log has no replica, and is always local.
        "src/Barnabas.Cluster/Raft/MetadataLog.cs",
        "src/Barnabas.Broker/Raft/MetadataFetching/MetadataFetchServer.cs",
        // Coordinators and schedulers need their whole log locally. An unreadable offset fails their state machine instead of a request.
        "src/Barnabas.Cluster/StateMachines/PartitionReplay.cs",
        "src/Barnabas.Cluster/Schedules/Loading/ScheduleReplay.cs",
        "src/Barnabas.Cluster/Schedules/ScheduledRecordReader.cs",
        // Mirrors inspect the header of the batch at which they continue or truncate the local log.
        "src/Barnabas.Log/Lookups/BatchLookup.cs",
        "src/Barnabas.Cluster/Mirroring/MirrorLeader.cs",
        "src/Barnabas.Broker/Mirroring/Fetching/MirroredPartition.cs",
    ];

    [Fact]
    public void Only_the_listed_files_read_the_local_log_directly()
    {
        var readers = Sources
            .CSharp("src/Barnabas.Log", "src/Barnabas.Cluster", "src/Barnabas.Broker")
            .Where(file => file.Tree.DescendantNodes().OfType<InvocationExpressionSyntax>().Any(ReadsLocalLog))
            .Select(file => file.Path)
            .ToList();
        Sources.AssertNone("Read through PartitionReader in:", readers.Except(DirectReaders));
        Sources.AssertNone("Remove from the list of direct readers:", DirectReaders.Except(readers));
    }

    private static bool ReadsLocalLog(InvocationExpressionSyntax call) =>
        call.Expression.ToString().Split('.', StringSplitOptions.TrimEntries) switch
        {
            // The Slice of a span has at most two arguments.
            [.., "Slice" or "TrySlice"] => call.ArgumentList.Arguments.Count >= 4,
            [.., "LogLookup", var method] => method is not ("Earliest" or "EarliestLocal" or "Latest" or "GetWriteTime" or "SearchRecords"),
            [.., "BatchLookup" or "HeaderScan", _] => true,
            _ => false,
        };
}
