namespace Barnabas.Client;

/// <summary>
/// What a record does in a schedule topic (<c>barnabas.action</c>). An action applies to the earlier records in its partition that have its
/// name. The name is <see cref="ProduceRecord{TKey,TValue}.Id"/>, or the key if there is no ID. An action that matches nothing succeeds.
/// </summary>
public enum RecordAction
{
    /// <summary>The record waits until it is due, and affects no other record.</summary>
    None,

    /// <summary>Drops the waiting, held and parked records. The value of this record is not sent.</summary>
    Cancel,

    /// <summary>Drops the records like <see cref="Cancel"/>, and waits in their place.</summary>
    Replace,

    /// <summary>The record is a half message, which waits for <see cref="Commit"/> or <see cref="Rollback"/>. Requires acks=all.</summary>
    Hold,

    /// <summary>Lets the held records be delivered when they are due. The value of this record is not sent.</summary>
    Commit,

    /// <summary>Drops the held records. The value of this record is not sent.</summary>
    Rollback,
}
