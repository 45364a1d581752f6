namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Gives each partition number an owner, so that the members' shares end up differing by at most one. Earlier offers take precedence.
/// Owned by one assignment.
/// </summary>
internal sealed class BalancedOwners(int members, int partitions)
{
    private const int None = -1;

    private readonly int[] _owners = [.. Enumerable.Repeat(None, partitions)];
    private readonly int[] _shares = new int[members];
    private readonly int _smallShare = partitions / members;
    private int _largeSharesLeft = partitions % members;

    /// <summary>Gives a partition to a member, unless it has an owner or a balanced result would become impossible.</summary>
    public void Offer(int member, int partition)
    {
        if (_owners[partition] == None && !IsFull(member))
        {
            _owners[partition] = member;
            _largeSharesLeft -= ++_shares[member] > _smallShare ? 1 : 0;
        }
    }

    /// <summary>Gives each remaining partition to the earliest member that can take it, and returns the owners by partition.</summary>
    public int[] Complete()
    {
        // A full member stays full, so one pass over the members is enough.
        var partition = 0;
        for (var member = 0; member < _shares.Length; member++)
        {
            while (partition < _owners.Length && !IsFull(member))
            {
                Offer(member, partition++);
            }
        }

        return _owners;
    }

    private bool IsFull(int member) => _shares[member] >= _smallShare + (_largeSharesLeft > 0 ? 1 : 0);
}
