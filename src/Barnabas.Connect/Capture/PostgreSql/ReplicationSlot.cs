using System.Diagnostics;
using System.Globalization;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Sources;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>The replication slot that retains the WAL of a capture. Stateless.</summary>
internal sealed class ReplicationSlot(QueryConnection connection, ObjectNames names)
{
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReleaseInterval = TimeSpan.FromMilliseconds(50);

    private readonly string _name = Literal(names.Slot);

    /// <summary>Returns the slot's state, or null if it does not exist.</summary>
    public async Task<State?> ReadAsync(CancellationToken cancellationToken) =>
        await connection.QueryAsync(
            $"""
            SELECT plugin = 'pgoutput' AND database = current_database(), active_pid,
                wal_status = 'lost' OR to_jsonb(s) ->> 'invalidation_reason' IS NOT NULL, confirmed_flush_lsn,
                pg_current_wal_lsn() - restart_lsn
            FROM pg_replication_slots s WHERE slot_name = {_name}
            """,
            cancellationToken
        )
            is [var row]
            ? new State(
                row[0] == "t",
                row[1] == "" ? null : row[1],
                row[2] == "t",
                row[3] == "" ? null : LsnPosition.Parse(row[3]),
                row[4] == "" ? null : Math.Max(long.Parse(row[4], CultureInfo.InvariantCulture), 0)
            )
            : null;

    /// <summary>Returns the error for a slot of this name that has another purpose.</summary>
    public Finding DescribeForeign() =>
        new(true, $"replication slot {names.Slot} belongs to another database or plug-in; set source.slot to another name");

    /// <summary>Returns the error for a slot that the capture did not create, and from which it cannot continue.</summary>
    public Finding DescribeUnusable(State slot) =>
        slot.IsInvalidated
            ? new Finding(
                true,
                $"replication slot {names.Slot} is invalidated, and the capture drops only a slot that it created",
                $"SELECT pg_drop_replication_slot({_name})"
            )
            : new Finding(
                true,
                $"replication slot {names.Slot} exists, but publication {names.Publication} does not, so the slot's pending changes "
                    + "cannot be read; set source.publication to the publication of the slot's previous reader, "
                    + "or set source.slot to a new name"
            );

    /// <summary>Creates the slot, which waits for the open transactions, and returns the position from which it delivers changes.</summary>
    public async Task<LsnPosition> CreateAsync(CancellationToken cancellationToken)
    {
        // A standby with sync_replication_slots=on keeps a copy of a failover slot.
        string failover = connection.Version.Major >= 17 ? ", failover => true" : "";
        try
        {
            return LsnPosition.Parse(
                await connection.QueryValueAsync(
                    $"SELECT lsn FROM pg_create_logical_replication_slot({_name}, 'pgoutput'{failover})",
                    cancellationToken
                )
            );
        }
        catch (SourceUnavailableException failure) when (CallGuard.HasState(failure, Npgsql.PostgresErrorCodes.LockNotAvailable))
        {
            throw new SourceUnavailableException(
                $"Replication slot {names.Slot} cannot be created until the open write transactions end. "
                    + "See pg_stat_activity and pg_prepared_xacts.",
                failure
            );
        }
    }

    /// <summary>Drops the slot, and returns false if the capture has none.</summary>
    public async Task<bool> DropAsync(bool execute, CancellationToken cancellationToken)
    {
        bool exists = await ReadAsync(cancellationToken) is { IsCompatible: true };
        if (exists && execute)
        {
            await WaitForReleaseAsync(cancellationToken);
            await connection.QueryAsync($"SELECT pg_drop_replication_slot({_name})", cancellationToken);
        }

        return exists;
    }

    /// <summary>
    /// Ends the connections of a previous instance, which Kafka has fenced. If that instance hangs, they would hold the slot until
    /// <c>wal_sender_timeout</c>, and the locks of its snapshot indefinitely. Call it before any other connection is opened.
    /// </summary>
    public Task EvictPredecessorAsync(CancellationToken cancellationToken) => WaitForReleaseAsync(evict: true, cancellationToken);

    /// <summary>Waits briefly until no process reads the slot. A slot that stays in use may be another capture's.</summary>
    public Task WaitForReleaseAsync(CancellationToken cancellationToken) => WaitForReleaseAsync(evict: false, cancellationToken);

    /// <summary>Verifies that the slot delivers every transaction after a position. PostgreSQL would skip ahead silently.</summary>
    /// <returns>The slot's own position.</returns>
    /// <exception cref="ConnectException">The slot is missing, invalidated or ahead of the position.</exception>
    public async Task<LsnPosition> VerifyAsync(LsnPosition position, CancellationToken cancellationToken)
    {
        State? slot = await ReadAsync(cancellationToken);
        string? problem = slot switch
        {
            null => "does not exist. It was dropped, or a failover did not preserve it",
            { IsCompatible: false } => "belongs to another database or plug-in",
            { IsInvalidated: true } => "is invalidated, usually because it retained more WAL than max_slot_wal_keep_size",
            { Confirmed: var confirmed } when confirmed is null || !position.Contains(confirmed) =>
                $"is ahead, at {confirmed}. It was recreated or advanced, or another program reads it",
            _ => null,
        };
        if (problem is not null)
        {
            throw new ConnectException(
                $"The changes after position {position} are not available: replication slot {names.Slot} at "
                    + $"{connection.Endpoint} {problem}. {Remedies.Reset}"
            );
        }

        return slot!.Confirmed!;
    }

    private async Task WaitForReleaseAsync(bool evict, CancellationToken cancellationToken)
    {
        for (long start = Stopwatch.GetTimestamp(); ; await Task.Delay(ReleaseInterval, cancellationToken))
        {
            // The signal is repeated, because a process with a full socket blocks again while it reports the first one.
            bool hasPredecessor =
                evict
                && (
                    await connection.QueryAsync(
                        $"""
                        SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = {Literal(names.Application)}
                            AND usename = session_user AND datname = current_database() AND pid <> pg_backend_pid()
                        """,
                        cancellationToken
                    )
                ).Count > 0;
            string? holder = (await ReadAsync(cancellationToken))?.ActiveProcess;
            bool isLate = Stopwatch.GetElapsedTime(start) > ReleaseTimeout;
            if (holder is null && (!hasPredecessor || isLate))
            {
                return;
            }

            if (isLate)
            {
                throw new SourceUnavailableException(
                    $"Replication slot {names.Slot} is in use by process {holder} at {connection.Endpoint}. Stop the program that reads "
                        + "it. If that is another capture with the same name, rename this capture."
                );
            }
        }
    }

    /// <summary>A row of <c>pg_replication_slots</c>.</summary>
    /// <param name="IsCompatible">True for a pgoutput slot of the capture's database.</param>
    /// <param name="ActiveProcess">The ID of the server process that holds the slot, or null.</param>
    /// <param name="IsInvalidated">True if the server has discarded WAL or catalog rows that the slot needs.</param>
    /// <param name="Confirmed">The earliest position from which the slot can deliver changes.</param>
    /// <param name="RetainedBytes">The WAL that the server keeps for the slot.</param>
    internal sealed record State(bool IsCompatible, string? ActiveProcess, bool IsInvalidated, LsnPosition? Confirmed, long? RetainedBytes);
}
