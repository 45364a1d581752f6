using Barnabas.Base;
using Barnabas.Cluster.Shares.Delivery;

namespace Barnabas.Cluster.Shares.Sessions;

/// <summary>
/// A partition of a share session. It is either active, so that the next fetch visits it, or idle until its share partition reports a
/// change. Owned by its shard's loop.
/// </summary>
internal sealed class SessionPartition
{
    private readonly LinkedListNode<SessionPartition> _node;

    public SessionPartition(ShareSession session, Uuid topicId, int partition)
    {
        Session = session;
        TopicId = topicId;
        Partition = partition;
        _node = session.Active.AddLast(this);
    }

    public ShareSession Session { get; }

    public Uuid TopicId { get; }

    public int Partition { get; }

    public bool IsActive => _node.List is not null;

    /// <summary>The share partition that the latest visit used; null if that visit had an error.</summary>
    public SharePartition? Share { get; private set; }

    /// <summary>Replaces the share partition whose changes activate this entry.</summary>
    public void Attach(SharePartition? share)
    {
        if (share != Share)
        {
            Share?.Readers.Remove(this);
            Share = share;
            share?.Readers.Add(this);
        }
    }

    /// <summary>Adds an idle partition to the end of the session's serving order.</summary>
    public void Activate()
    {
        if (!IsActive)
        {
            Session.Active.AddLast(_node);
        }
    }

    public void Deactivate() => _node.List?.Remove(_node);
}
