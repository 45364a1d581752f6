namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Removes a member from its group when the member is silent for too long. Owned by the coordinator's loop.</summary>
internal sealed class ClassicSession
{
    private const int FirstJoinLimitMs = 300_000;

    private readonly ClassicGroup _group;
    private readonly ClassicMember _member;
    private bool _isFirstJoin;

    public ClassicSession(ClassicGroup group, ClassicMember member, GroupCoordinator coordinator)
    {
        _group = group;
        _member = member;
        Deadline = new Deadline(coordinator, OnDeadline);
    }

    public Deadline Deadline { get; }

    /// <summary>The number of the member's JoinGroup requests that wait for a commit rather than for a round.</summary>
    public int UncommittedRestarts { get; set; }

    /// <summary>Limits the wait of a newcomer, whose client may have given up and joined again under another ID.</summary>
    public void LimitFirstJoin()
    {
        _isFirstJoin = true;
        Deadline.Set(FirstJoinLimitMs);
    }

    /// <summary>Starts the session timeout again.</summary>
    public void Renew()
    {
        _isFirstJoin = false;
        Deadline.Set(_member.SessionTimeoutMs);
    }

    private void OnDeadline(in GroupContext turn)
    {
        // A client cannot send heartbeats while it waits for a response. A round renews the session when it responds.
        if (UncommittedRestarts > 0)
        {
            Renew();
        }
        else if (_isFirstJoin || _group.Round?.HasRequest(_member) != true)
        {
            _group.Remove(_member);
            _group.Rebalance(turn);
        }
    }
}
