using System.Collections.Immutable;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>The reaction to a change of the catalog.</summary>
/// <param name="Table">The table whose topic may differ from its rows.</param>
/// <param name="Snapshot">The cause of the snapshot to request, or null.</param>
/// <param name="Warning">The message to log, or null.</param>
internal sealed record CatalogReaction(TableName Table, SnapshotCause? Snapshot, string? Warning = null);

/// <summary>
/// Holds the current image, which listings and the stream advance. The stream stores it together with the reactions that led to it, so
/// that no stored image hides a change whose snapshot was not requested. Thread-safe.
/// </summary>
internal sealed class CatalogTracker
{
    private readonly List<CatalogReaction> _reactions = [];

    // The end of the WAL when a listing first lacked a partition. The snapshot of that listing covers the earlier changes.
    private readonly Dictionary<PartitionId, ulong> _removalLsns = [];

    // The end of the WAL when a listing last caused a snapshot of a name, which covers the earlier changes under other names.
    private readonly Dictionary<TableName, ulong> _snapshotLsns = [];

    // The names of each OID, so that a Relation message does not scan all tables.
    private (ImmutableDictionary<TableName, TableBinding> Tables, ILookup<uint, TableName> Names)? _index;
    private volatile CatalogImage _image;
    private CatalogImage _stored;
    private Action<string, byte[]?>? _setState;

    /// <summary>Starts from a stored state.</summary>
    /// <param name="state">The state.</param>
    /// <param name="warnings">Receives a warning for each column that a former name excludes.</param>
    public CatalogTracker(IReadOnlyDictionary<string, byte[]> state, WarningLog warnings)
    {
        _image = _stored = CatalogCodec.Read(state);
        FormerNames = new FormerNames(state, warnings);
    }

    /// <summary>Guards every change. The stream stores all or none of the changes that a caller makes while it holds this lock.</summary>
    public Lock Lock { get; } = new();

    /// <summary>What <see cref="Exclusions"/> has derived from the image's names.</summary>
    public FormerNames FormerNames { get; }

    /// <summary>The current image.</summary>
    public CatalogImage Image => _image;

    /// <summary>Replaces the image with a function of it.</summary>
    public void Update(Func<CatalogImage, CatalogImage> change)
    {
        lock (Lock)
        {
            _image = change(_image);
        }
    }

    /// <summary>Notes that a change at an LSN has come from a partition.</summary>
    public void ObservePartition(StreamedPartition partition, ulong lsn) =>
        Update(image =>
            image.Partitions.ContainsKey(partition.Id) || lsn < _removalLsns.GetValueOrDefault(partition.Id)
                ? image
                : image with
                {
                    Streamed = image.Streamed.Add(partition),
                }
        );

    /// <summary>Returns the names whose last listed table has an OID.</summary>
    public IEnumerable<TableName> GetNames(uint oid)
    {
        lock (Lock)
        {
            if (_index?.Tables != _image.Tables)
            {
                _index = (_image.Tables, _image.Tables.ToLookup(entry => entry.Value.Oid, entry => entry.Key));
            }

            return _index!.Value.Names[oid];
        }
    }

    /// <summary>Notes that a transaction has changed a table under a name that is not selected.</summary>
    public void ObserveOmission(uint oid, ulong commitLsn) =>
        Update(image => GetNames(oid).All(name => IsCovered(name, commitLsn)) ? image : image.WithOmittedChanges(oid, commitLsn));

    /// <summary>Notes that a transaction has changed a table under a selected name, which may not be its listed name.</summary>
    /// <param name="oid">The table.</param>
    /// <param name="name">Its name in the transaction.</param>
    /// <param name="commitLsn">The commit of the transaction.</param>
    /// <param name="isOutbox">Recognizes the outboxes, whose events select their topics regardless of the table's name.</param>
    public void ObserveName(uint oid, TableName name, ulong commitLsn, Func<TableName, bool> isOutbox)
    {
        lock (Lock)
        {
            List<TableName> names = [.. GetNames(oid).Where(other => other != name && !(isOutbox(other) && isOutbox(name)))];
            if (_image.Tables.TryGetValue(name, out TableBinding? owner) && owner.Oid != oid && !isOutbox(name))
            {
                names.Add(name);
            }

            names.RemoveAll(other => IsCovered(other, commitLsn));
            _image = names.Count == 0 ? _image : _image with { Diverted = _image.Diverted.Union(names) };
        }
    }

    /// <summary>Accepts a listing, unless the stream has omitted changes of a table since the comparison.</summary>
    /// <param name="before">The image with which the listing was compared.</param>
    /// <param name="after">The image that resulted from the listing.</param>
    /// <param name="reactions">The reactions to their differences.</param>
    /// <param name="removals">The detached partitions, each with an LSN that follows the listing.</param>
    /// <param name="snapshots">The names that are read because of the listing, each with such an LSN.</param>
    /// <returns>False if the caller must compare again.</returns>
    public bool TryAdvance(
        CatalogImage before,
        CatalogImage after,
        List<CatalogReaction> reactions,
        Dictionary<PartitionId, ulong> removals,
        Dictionary<TableName, ulong> snapshots
    )
    {
        lock (Lock)
        {
            if (_image.Tables != before.Tables)
            {
                return false;
            }

            // The stream may have added to the other parts since the comparison.
            _image = _image with
            {
                Tables = after.Tables,
                Omissions = _image.Omissions.RemoveRange(
                    before
                        .Omissions.Where(entry => !after.Omissions.ContainsKey(entry.Key) && _image.Omissions.Contains(entry))
                        .Select(entry => entry.Key)
                ),
                Diverted = _image.Diverted.Except(before.Diverted.Except(after.Diverted)),
                PartitionedTables = after.PartitionedTables,
                Partitions = after.Partitions,
                Labels = after.Labels,
                Streamed = _image.Streamed.Except(before.Streamed.Except(after.Streamed)),
            };
            _reactions.AddRange(reactions);
            foreach ((PartitionId id, ulong lsn) in removals)
            {
                _removalLsns[id] = lsn;
            }

            foreach ((TableName name, ulong lsn) in snapshots)
            {
                _snapshotLsns[name] = lsn;
            }

            return true;
        }
    }

    /// <summary>Passes on the reactions in order, and the changed entries of the state. Only the stream may call it.</summary>
    public void Flush(IChangeSink sink)
    {
        lock (Lock)
        {
            foreach ((TableName table, SnapshotCause? snapshot, string? warning) in _reactions)
            {
                if (warning is not null)
                {
                    sink.Warn(warning);
                }

                if (snapshot is { } cause)
                {
                    sink.RequestSnapshot(table, cause);
                }
            }

            _reactions.Clear();

            // The delegate is kept, because this runs twice for each transaction.
            FormerNames.Store(_setState ??= sink.SetState);
            if (!ReferenceEquals(_stored, _image))
            {
                CatalogCodec.Write(_stored, _image, _setState);
                _stored = _image;
            }
        }
    }

    private bool IsCovered(TableName name, ulong commitLsn) => commitLsn < _snapshotLsns.GetValueOrDefault(name);
}
