using System.Runtime.InteropServices;
using Barnabas.Conformance.Histories.Mixed.Checks;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Shared;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Conformance.Histories.Mixed.Actions;

/// <summary>Evicts a node's segments from the page cache, and verifies that the node still serves the same records. Stateless.</summary>
internal static partial class ColdReader
{
    private const int DontNeed = 4,
        WriteAndWait = 7;

    /// <summary>Evicts and reads all partitions of a round. Returns whether the node had to read from its disk.</summary>
    public static bool EvictAndRead(MixedCluster cluster, MixedNode node, RoundTopics topics)
    {
        var hasReadDisk = false;
        foreach (var partition in topics.Partitions)
        {
            var cached = cluster.ReadReplica(node, partition);
            var readBytes = node.DiskReadBytes;
            Array.ForEach(node.LogDirectories, directory => EvictSegments(Path.Combine(directory, $"{partition}")));
            ReplicaCheck.AssertSameRecords(cached, cluster.ReadReplica(node, partition), isCompacted: partition.Topic == topics.Keyed);
            hasReadDisk |= node.DiskReadBytes > readBytes;
        }

        return hasReadDisk;
    }

    /// <summary>Whether the folder's file system can evict a file and reports the following read. A tmpfs cannot.</summary>
    public static bool IsObservable(string folder)
    {
        const string Counters = "/proc/thread-self/io";
        var probe = Path.Combine(folder, "probe.log");
        File.WriteAllBytes(probe, new byte[64 << 10]);
        EvictSegments(folder);
        var readBytes = ProcessUsage.ReadField(Counters, "read_bytes");
        File.ReadAllBytes(probe);
        return ProcessUsage.ReadField(Counters, "read_bytes") > readBytes;
    }

    private static void EvictSegments(string folder)
    {
        foreach (var path in LiveFolder.Read(() => Directory.Exists(folder) ? Directory.GetFiles(folder, "*.log") : []))
        {
            try
            {
                // The kernel keeps dirty pages, so they are written first.
                using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
                Assert.Equal(0, WriteBack(file, 0, 0, WriteAndWait));
                Assert.Equal(0, Advise(file, 0, 0, DontNeed));
            }
            catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
            {
                // Retention, compaction or a move has removed the segment.
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int WriteBack(SafeFileHandle file, long position, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long position, long length, int advice);
}
