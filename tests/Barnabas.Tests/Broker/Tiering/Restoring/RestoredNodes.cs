using Barnabas.Broker.Config;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Tiering.Restoring;

/// <summary>The base of tests that lose all disks, and restore the first node. Owned by its test.</summary>
public abstract class RestoredNodes : TieredNodes
{
    private protected BackupFolder OpenBackups() =>
        new(Store, new(BrokerConfig.FromSettings()), new FileInfo(FindBackup()).Directory!.Parent!.Name);

    private protected string FindBackup() =>
        Path.Join(
            Root,
            "barnabas/backups",
            Path.GetFileName(Directory.GetFiles(Path.Join(Root, "barnabas/clusters")).Single()),
            "brokers/1.v1.json.gz"
        );

    // The first round may have begun earlier, and the third shows that the second is complete.
    private protected void AwaitBackup()
    {
        HashSet<DateTime> times = [];
        Polling.Until(() => times.Add(File.GetLastWriteTimeUtc(FindBackup())) && times.Count > 3);
    }

    private protected async Task LoseDisksAsync()
    {
        AwaitBackup();
        await CloseAdminAsync();
        await Node.Stop();
        Directory.Delete(Node.Data, recursive: true);
    }

    private protected async Task<string> RestoreAsync(params string[] options)
    {
        var result = RunOffline(Node, ["restore", "--execute", "--force", .. options]);
        Assert.True(result.Code == 0, result.Errors);
        await Node.Start();
        Polling.Until(() => !Node.Replicas.Snapshot().Any(replica => replica.IsRecovering));
        return result.Output;
    }

    private protected async Task AwaitCatalogAsync(Func<SegmentCatalog, bool> isExpected)
    {
        var id = (await Admin.Topics.DescribeAsync("t")).Id;
        Polling.Until(() => OpenBackups().ReadCatalog(id, 0) is { } catalog && isExpected(catalog));
    }
}
