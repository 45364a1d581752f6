using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Sources;
using Npgsql.Replication;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>
/// Prepares the publication and the slot for a first start or a reset. It drops only a slot that the capture created. Immutable.
/// </summary>
/// <param name="connection">A connection to the primary.</param>
/// <param name="settings">The settings.</param>
/// <param name="names">The capture's objects.</param>
/// <param name="state">The stored state, or null before the first start.</param>
internal sealed class Initialization(
    QueryConnection connection,
    CaptureSettings settings,
    ObjectNames names,
    IReadOnlyDictionary<string, byte[]>? state
)
{
    /// <summary>The entry of the state with the name of the slot that the capture created. Otherwise it has a dash.</summary>
    private const string SlotKey = "slot";

    /// <summary>The entry of the state with the system identifier of the server to which <see cref="SlotKey"/> refers.</summary>
    private const string ServerKey = "slot-server";

    private static readonly TimeSpan SlotCreationTimeout = TimeSpan.FromMinutes(1);

    private readonly ReplicationSlot _slot = new(connection, names);
    private readonly CatalogScope _scope = CatalogScope.Create(settings, names, state);

    /// <summary>Returns true if the capture created the slot. In case of doubt, it did not.</summary>
    public async Task<bool> OwnsSlotAsync(CancellationToken cancellationToken)
    {
        if (state?.GetValueOrDefault(SlotKey) is { } created)
        {
            // Another server may have another program's slot with a name that the user chose.
            return Ascii.Equals(created, names.Slot)
                && (
                    names.IsSlotDerived
                    || (await IdentifyAsync(cancellationToken)).SystemId == Encoding.ASCII.GetString(state.GetValueOrDefault(ServerKey, []))
                );
        }

        // A release without the entry created a slot, but source.slot may have changed since then.
        if (state is not null)
        {
            return names.IsSlotDerived;
        }

        // A first start creates its publication, then its slot, and then its state. It may have been interrupted.
        return settings.Source.Slot is null
            && await new Publication(connection, settings, _scope).DropAsync(execute: false, cancellationToken);
    }

    /// <summary>Returns the checkpoint of a first start, which continues from an existing slot.</summary>
    public Task<SourceCheckpoint> StartAsync(CancellationToken cancellationToken) => RunAsync(null, keepsPending: true, cancellationToken);

    /// <summary>Returns the checkpoint for a position, or for the end of the WAL.</summary>
    public Task<SourceCheckpoint> ResetAsync(LsnPosition? position, CancellationToken cancellationToken) =>
        RunAsync(position, keepsPending: false, cancellationToken);

    private async Task<SourceCheckpoint> RunAsync(LsnPosition? position, bool keepsPending, CancellationToken cancellationToken)
    {
        if (await _slot.ReadAsync(cancellationToken) is { IsCompatible: false })
        {
            throw new ConnectException($"Cannot start, because {_slot.DescribeForeign()}.");
        }

        // A reset that an exclusion prevents must leave the slot as it is.
        var catalog = new TableCatalog(connection, _scope);
        (await catalog.ListAsync(cancellationToken)).ForEach(catalog.VerifyExclusions);
        ReplicationSystemIdentification server = await IdentifyAsync(cancellationToken);
        bool ownsSlot = await OwnsSlotAsync(cancellationToken);

        // This comes first because it fails if another capture reads the slot, whose publication must then stay as it is.
        var publication = new Publication(connection, settings, _scope);
        if (position is null)
        {
            position = await ReuseOrDropSlotAsync(publication, server, keepsPending, ownsSlot, cancellationToken);
        }
        else
        {
            ServerHistory.VerifyEnd(server, position, connection.Endpoint);
            await _slot.VerifyAsync(position, cancellationToken);
        }

        // The session repeats the update, and reports its warnings.
        await publication.CreateAsync(cancellationToken);
        List<CatalogTable> tables = await publication.UpdateAsync(_ => { }, cancellationToken);
        ownsSlot |= position is null;
        if (position is null)
        {
            await using QueryConnection patient = await QueryConnection.OpenAsync(
                connection.Endpoint,
                SlotCreationTimeout,
                cancellationToken
            );
            position = await new ReplicationSlot(patient, names).CreateAsync(cancellationToken);
        }

        // A reset keeps only the names, which exclusions follow.
        CatalogImage image = new CatalogImage { Names = _scope.Tracker.Image.Names }.WithListing(tables, [], []);
        Dictionary<string, byte[]> entries = new(
            _scope
                .CreateEntries()
                .Concat(state?.Where(entry => entry.Key.StartsWith(FormerNames.KeyPrefix, StringComparison.Ordinal)) ?? [])
        )
        {
            [ServerHistory.TimelineKey] = ServerHistory.EncodeTimeline(server),
            [SlotKey] = Encoding.ASCII.GetBytes(ownsSlot ? names.Slot : "-"),
            [ServerKey] = Encoding.ASCII.GetBytes(server.SystemId),
        };
        CatalogCodec.Write(CatalogImage.Empty, image, (key, value) => entries[key] = value!);
        _scope.Tracker.FormerNames.Store((key, value) => entries[key] = value!);
        return new SourceCheckpoint(ServerHistory.GetIdentity(server), position, entries);
    }

    private async Task<ReplicationSystemIdentification> IdentifyAsync(CancellationToken cancellationToken)
    {
        await using WalConnection wal = await WalConnection.OpenAsync(connection.Endpoint, Endpoint.LockTimeout, cancellationToken);
        return await wal.IdentifyAsync(cancellationToken);
    }

    /// <summary>Returns the position from which the existing slot continues, or null if a new slot is needed.</summary>
    private async Task<LsnPosition?> ReuseOrDropSlotAsync(
        Publication publication,
        ReplicationSystemIdentification server,
        bool keepsPending,
        bool ownsSlot,
        CancellationToken cancellationToken
    )
    {
        await _slot.WaitForReleaseAsync(cancellationToken);
        if (await _slot.ReadAsync(cancellationToken) is not { } slot)
        {
            return null;
        }

        if (keepsPending && !slot.IsInvalidated && await publication.ExistsAsync(cancellationToken))
        {
            return slot.Confirmed;
        }

        if (ownsSlot)
        {
            await _slot.DropAsync(execute: true, cancellationToken);
            return null;
        }

        return keepsPending || slot.IsInvalidated
            ? throw new ConnectException($"Cannot start, because {_slot.DescribeUnusable(slot)}")
            : new LsnPosition((ulong)server.XLogPos);
    }
}
