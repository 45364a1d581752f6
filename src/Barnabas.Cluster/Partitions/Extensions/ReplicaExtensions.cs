using Barnabas.Base;
using Barnabas.Log;

namespace Barnabas.Cluster.Partitions.Extensions;

/// <summary>
/// The extensions of one replica, in the order of their factories. An ordinary topic has none. The members combine those of
/// <see cref="ReplicaExtension"/> with the same names. Immutable.
/// </summary>
public readonly struct ReplicaExtensions
{
    private readonly ReplicaExtension[] _all;

    private ReplicaExtensions(ReplicaExtension[] all) => _all = all;

    internal static ReplicaExtensions None => new([]);

    internal bool ForbidsDeletion => Array.Exists(_all, extension => extension.ForbidsDeletion);

    internal bool MustTruncate => Array.Exists(_all, extension => extension.MustTruncate);

    /// <summary>Returns the extension of this type, or null.</summary>
    public T? Find<T>()
        where T : ReplicaExtension
    {
        foreach (var extension in _all)
        {
            if (extension is T found)
            {
                return found;
            }
        }

        return null;
    }

    internal ReplicaExtensions With(ReplicaExtension extension) => new([.. _all.Append(extension).OrderBy(each => each.FactoryIndex)]);

    /// <summary>Adds the missing extensions that the replica's configuration calls for.</summary>
    internal ReplicaExtensions WithConfigured(Replica replica)
    {
        var extended = this;
        var factories = replica.Shard.ExtensionFactories;
        for (var index = 0; index < factories.Length; index++)
        {
            if (!Contains(index) && factories[index](replica) is { } extension)
            {
                extension.FactoryIndex = index;
                extended = extended.With(extension);
            }
        }

        return extended;
    }

    internal bool MustRecover(ReplicaState state) => Array.Exists(_all, extension => extension.MustRecover(state));

    internal void OnStateChanged(ReplicaState state)
    {
        foreach (var extension in _all)
        {
            extension.OnStateChanged(state);
        }
    }

    internal bool CanWrite(PartitionAppend part)
    {
        foreach (var extension in _all)
        {
            if (!extension.CanWrite(part))
            {
                return false;
            }
        }

        return true;
    }

    internal bool Admit(PartitionAppend part)
    {
        foreach (var extension in _all)
        {
            if (!extension.Admit(part))
            {
                return false;
            }
        }

        return true;
    }

    internal void OnAppended(PartitionAppend part, in AppendResult result)
    {
        foreach (var extension in _all)
        {
            if (!result.IsDuplicate)
            {
                extension.OnAppended(part.Batch.Span);
            }

            if (part.Origin is AppendOrigin.TransactionEnd or AppendOrigin.TransactionEndV2)
            {
                extension.OnTransactionEnded(result.ProducerId, part.IsCommit, result.BaseOffset);
            }
        }
    }

    internal long GetStartOffset(long highWatermark)
    {
        var offset = 0L;
        foreach (var extension in _all)
        {
            offset = Math.Max(offset, extension.GetStartOffset(highWatermark));
        }

        return offset;
    }

    internal void OnHighWatermarkAdvanced()
    {
        foreach (var extension in _all)
        {
            extension.OnHighWatermarkAdvanced();
        }
    }

    internal bool MustDiscardLog(long truncationOffset) => Array.Exists(_all, extension => extension.MustDiscardLog(truncationOffset));

    internal bool ExpectsTruncation() => Array.Exists(_all, extension => extension.ExpectsTruncation());

    internal bool AllowsUncommittedGap(long offset) => Array.Exists(_all, extension => extension.AllowsUncommittedGap(offset));

    internal void OnFailed(ErrorCode error)
    {
        foreach (var extension in _all)
        {
            extension.OnFailed(error);
        }
    }

    private bool Contains(int factoryIndex) => _all.Length > 0 && _all.Select(extension => extension.FactoryIndex).Contains(factoryIndex);
}
