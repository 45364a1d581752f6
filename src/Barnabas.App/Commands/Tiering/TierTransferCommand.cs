using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Tiering.Restoring;
using Barnabas.App.Output;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Broker.Tiering.Ownership;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Tiering;

/// <summary><c>barnabas tier transfer</c>: gives a store to another cluster with the same ID. Stateless.</summary>
internal static class TierTransferCommand
{
    private const string Writer = "transfer";

    // No lineage has this timeline, so neither cluster changes the store while the token exists.
    private static readonly TokenName Fence = new("unfinished", Writer);

    public static Command CreateCommand()
    {
        var target = new Option<string>("--to")
        {
            Description = "The token that 'barnabas tier status' shows on the cluster that is to own the store",
            HelpName = "TOKEN",
            Required = true,
        };
        var execute = AdminCommand.CreateExecuteOption();
        execute.Arity = ArgumentArity.Zero;
        var command = TierCommands.CreateOffline(
            "transfer",
            "Make a copy of a cluster, such as a restored backup, the owner of its store",
            retriesOutages: true,
            (config, store, _, parsed) =>
                Run(store, new(config), parsed.GetRequiredValue(target), parsed.InvocationConfiguration.Output, () =>
                    PlanOutput.Confirm(parsed, execute)
                )
        );
        command.Add(target);
        command.Add(execute);
        return command;
    }

    private static void Run(IObjectStore store, StoreKeys keys, string text, TextWriter output, Func<bool> confirm)
    {
        if (keys.ListOwners(store) is not [var clusterId])
        {
            throw new StartupException(
                $"{keys.Owners} in {store.Location} does not name exactly one cluster; check the rsm.config settings"
            );
        }

        var token = OwnerToken.Parse(text.Trim(), clusterId)
            ?? throw new StartupException(
                $"'{text}' is not a token of the cluster {clusterId}, which uses {store.Location}; copy it from 'barnabas tier status'"
            );
        var tokens = new TokenFolder(store, keys, clusterId);
        if (tokens.List() is [_, ..] stored && stored.TrueForAll(name => name.TimelineId == token.TimelineId))
        {
            output.WriteLine("That cluster already owns the store.");
            return;
        }

        var backups = new BackupFolder(store, keys, clusterId);
        output.WriteLine(Terminal.Escape($"Cluster {clusterId} uses {store.Location}."));
        output.WriteLine(
            backups.FindLatest() is { } backup
                ? $"The current owner wrote its last backup at {RecordTime.Format(backup.TimeMs)}, with "
                    + $"{Wording.Count(backup.Topics.Count(topic => topic.Retention is not null), "tiered topic")}."
                : "The current owner has no backup."
        );
        output.WriteLine(
            """
            After the transfer:
              - The current owner cannot upload or delete. If it runs version 0.2.0, stop it first.
              - Its backups and the segments that only it has uploaded stay in the store, for 'barnabas tier restore --backup'.
              - The new owner does not serve those segments, and reuses their offsets, unless it has recovered its quorum.
              - The new owner's retention and deletions, including earlier ones, apply to the segments that both clusters share.
            """
        );
        if (!confirm())
        {
            return;
        }

        tokens.Write(Fence, 0);
        if (
            new BackupGenerations(store, keys, clusterId).Create(SystemClock.Instance.WallMs, GenerationKind.Transfer, () => { }) is
            { } generation
        )
        {
            output.WriteLine($"The previous owner's backup is kept as {generation}.");
        }

        // The previous owner's metadata must not win a restore, and its deletions must not shorten the new owner's periods.
        backups.DeleteBrokers();
        store.DeleteFolder(keys.Deletions);
        ConcurrentRequests.ForEach(backups.ListCatalogs(), id =>
        {
            if (backups.ReadCatalog(id.TopicId, id.Index) is { IsForeign: false } catalog)
            {
                backups.Write(new RemotePartition(catalog.Topic, id.TopicId, id.Index), catalog with { IsForeign = true });
            }
        });
        tokens.List().FindAll(name => name != Fence).ForEach(tokens.Delete);
        if (token.TimelineId != OwnerToken.NoTimeline)
        {
            tokens.Write(new(token.TimelineId, Writer), token.Offset);
        }

        tokens.Delete(Fence);
        output.WriteLine("The store is transferred. The new owner needs no restart; check it with 'barnabas tier status' after a minute.");
    }
}
