using System.Security.Cryptography;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Security;

/// <summary>The delegation token settings. Immutable.</summary>
/// <param name="Keys">Derives the tokens' HMACs.</param>
/// <param name="MaxLifetimeMs">delegation.token.max.lifetime.ms.</param>
/// <param name="RenewalMs">delegation.token.expiry.time.ms.</param>
public sealed record TokenSettings(TokenKeys Keys, long MaxLifetimeMs, long RenewalMs)
{
    /// <summary>delegation.token.expiry.check.interval.ms.</summary>
    public long ExpiryCheckIntervalMs { get; init; } = 3_600_000;
}

/// <summary>Decides the creation, renewal and expiration of delegation tokens. Stateless.</summary>
public static class TokenChanges
{
    private const long NoTime = -1;

    /// <summary>Creates a token for the requester, or for the owner named in the request.</summary>
    public static CreateDelegationTokenResponse Decide(
        ControllerStateMachine stateMachine,
        CreateDelegationTokenRequest request,
        Principal requester,
        Decision<MetadataRecord> decision
    )
    {
        var owner = request.OwnerPrincipalName is { Length: > 0 } name ? new Principal(request.OwnerPrincipalType ?? "", name) : requester;
        var response = new CreateDelegationTokenResponse
        {
            PrincipalType = owner.Type,
            PrincipalName = owner.Name,
            TokenRequesterPrincipalType = requester.Type,
            TokenRequesterPrincipalName = requester.Name,
            IssueTimestampMs = NoTime,
            ExpiryTimestampMs = NoTime,
            MaxTimestampMs = NoTime,
        };
        response.ErrorCode = ValidateEnabled(stateMachine)
            ?? (
                request.Renewers.Exists(renewer => renewer.PrincipalType != Principal.UserType)
                    ? ErrorCode.InvalidPrincipalType
                    : ErrorCode.None
            );
        if (response.ErrorCode != ErrorCode.None)
        {
            return response;
        }

        var settings = stateMachine.Settings.Tokens!;
        var nowMs = stateMachine.NowWallMs;
        var maxMs = AddSaturating(
            nowMs,
            request.MaxLifetimeMs > 0 ? Math.Min(settings.MaxLifetimeMs, request.MaxLifetimeMs) : settings.MaxLifetimeMs
        );
        var token = new DelegationTokenRecord
        {
            Owner = $"{owner}",
            Requester = $"{requester}",
            Renewers = request.Renewers.ConvertAll(renewer => $"{new Principal(renewer.PrincipalType, renewer.PrincipalName)}"),
            IssueTimestamp = nowMs,
            MaxTimestamp = maxMs,
            ExpirationTimestamp = Math.Min(maxMs, AddSaturating(nowMs, settings.RenewalMs)),
            TokenId = stateMachine.Settings.Random.NextUuid().ToString(),
        };
        decision.Add(new MetadataRecord(DelegationTokenRecord.RecordType, 0, token));
        response.TokenId = token.TokenId;
        response.Hmac = settings.Keys.ComputeHmac(token.TokenId);
        response.IssueTimestampMs = nowMs;
        response.ExpiryTimestampMs = token.ExpirationTimestamp;
        response.MaxTimestampMs = maxMs;
        return response;
    }

    /// <summary>Renews a token, up to its maximum lifetime.</summary>
    public static RenewDelegationTokenResponse Decide(
        ControllerStateMachine stateMachine,
        RenewDelegationTokenRequest request,
        Principal requester,
        Decision<MetadataRecord> decision
    )
    {
        var token = Find(stateMachine, request.Hmac, requester, out var error);
        error =
            error == ErrorCode.None && DelegationTokens.IsExpired(token!, stateMachine.NowWallMs)
                ? ErrorCode.DelegationTokenExpired
                : error;
        if (error != ErrorCode.None)
        {
            return new RenewDelegationTokenResponse { ErrorCode = error };
        }

        var maxPeriodMs = stateMachine.Settings.Tokens!.RenewalMs;
        var renewed = WithExpiry(
            token!,
            AddSaturating(stateMachine.NowWallMs, request.RenewPeriodMs > 0 ? Math.Min(maxPeriodMs, request.RenewPeriodMs) : maxPeriodMs)
        );
        decision.Add(new MetadataRecord(DelegationTokenRecord.RecordType, 0, renewed));
        return new RenewDelegationTokenResponse { ExpiryTimestampMs = renewed.ExpirationTimestamp };
    }

    /// <summary>Changes a token's expiry time. A negative period removes the token immediately.</summary>
    public static ExpireDelegationTokenResponse Decide(
        ControllerStateMachine stateMachine,
        ExpireDelegationTokenRequest request,
        Principal requester,
        Decision<MetadataRecord> decision
    )
    {
        var token = Find(stateMachine, request.Hmac, requester, out var error);
        if (error == ErrorCode.None && request.ExpiryTimePeriodMs < 0)
        {
            decision.Add(CreateRemoveRecord(token!));
            return new ExpireDelegationTokenResponse { ExpiryTimestampMs = stateMachine.NowWallMs };
        }

        error =
            error == ErrorCode.None && DelegationTokens.IsExpired(token!, stateMachine.NowWallMs)
                ? ErrorCode.DelegationTokenExpired
                : error;
        if (error != ErrorCode.None)
        {
            return new ExpireDelegationTokenResponse { ErrorCode = error };
        }

        var changed = WithExpiry(token!, AddSaturating(stateMachine.NowWallMs, request.ExpiryTimePeriodMs));
        decision.Add(new MetadataRecord(DelegationTokenRecord.RecordType, 0, changed));
        return new ExpireDelegationTokenResponse { ExpiryTimestampMs = changed.ExpirationTimestamp };
    }

    /// <summary>Removes expired tokens.</summary>
    public static object RemoveExpired(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        foreach (var token in stateMachine.Image.Security.DelegationTokens)
        {
            if (DelegationTokens.IsExpired(token, stateMachine.NowWallMs))
            {
                decision.Add(CreateRemoveRecord(token));
            }
        }

        return decision;
    }

    private static ErrorCode? ValidateEnabled(ControllerStateMachine stateMachine) =>
        stateMachine.Settings.Tokens is null ? ErrorCode.DelegationTokenAuthDisabled
        : stateMachine.Image.Features.MetadataVersion.HasDelegationTokens ? null
        : ErrorCode.UnsupportedVersion;

    /// <summary>
    /// Finds the token with this HMAC. As in Kafka, a caller who has the HMAC of another user's token learns that the token exists.
    /// </summary>
    private static DelegationTokenRecord? Find(ControllerStateMachine stateMachine, byte[] key, Principal requester, out ErrorCode error)
    {
        error = ValidateEnabled(stateMachine) ?? ErrorCode.DelegationTokenNotFound;
        if (error != ErrorCode.DelegationTokenNotFound)
        {
            return null;
        }

        foreach (var token in stateMachine.Image.Security.DelegationTokens)
        {
            if (CryptographicOperations.FixedTimeEquals(stateMachine.Settings.Tokens!.Keys.ComputeHmac(token.TokenId), key))
            {
                error = DelegationTokens.IsOwnerOrRenewer(token, requester) ? ErrorCode.None : ErrorCode.DelegationTokenOwnerMismatch;
                return token;
            }
        }

        return null;
    }

    private static DelegationTokenRecord WithExpiry(DelegationTokenRecord token, long expirationMs) =>
        new()
        {
            Owner = token.Owner,
            Requester = token.Requester,
            Renewers = token.Renewers,
            IssueTimestamp = token.IssueTimestamp,
            MaxTimestamp = token.MaxTimestamp,
            ExpirationTimestamp = Math.Min(token.MaxTimestamp, expirationMs),
            TokenId = token.TokenId,
        };

    private static MetadataRecord CreateRemoveRecord(DelegationTokenRecord token) =>
        new(RemoveDelegationTokenRecord.RecordType, 0, new RemoveDelegationTokenRecord { TokenId = token.TokenId });

    // Saturates, because the period can be long.MaxValue.
    private static long AddSaturating(long nowMs, long periodMs) => periodMs > long.MaxValue - nowMs ? long.MaxValue : nowMs + periodMs;
}
