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
/// <param name="LifetimeMsMax">delegation.token.max.lifetime.ms.</param>
/// <param name="RenewalMs">delegation.token.expiry.time.ms.</param>
public sealed record TokenSettings(TokenKeys Keys, long LifetimeMsMax, long RenewalMs)
{
    /// <summary>delegation.token.expiry.check.interval.ms.</summary>
    public long CheckMs { get; init; } = 3_600_000;
}

/// <summary>Decides the creation, renewal and expiration of delegation tokens. Stateless.</summary>
public static class TokenChanges
{
    private const long NoTime = -1;

    /// <summary>Creates a token for the requester, or for the owner named in the request.</summary>
    public static CreateDelegationTokenResponse Decide(
        ControllerMachine machine, CreateDelegationTokenRequest request, Principal who, Decision<MetadataRecord> decision)
    {
        var owner = request.OwnerPrincipalName is { Length: > 0 } name ? new Principal(request.OwnerPrincipalType ?? "", name) : who;
        var response = new CreateDelegationTokenResponse
        {
            PrincipalType = owner.Type, PrincipalName = owner.Name, TokenRequesterPrincipalType = who.Type, TokenRequesterPrincipalName = who.Name,
            IssueTimestampMs = NoTime, ExpiryTimestampMs = NoTime, MaxTimestampMs = NoTime,
        };
        response.ErrorCode = Problem(machine)
            ?? (request.Renewers.Exists(renewer => renewer.PrincipalType != Principal.UserType) ? ErrorCode.InvalidPrincipalType : ErrorCode.None);
        if (response.ErrorCode != ErrorCode.None)
        {
            return response;
        }

        var (settings, nowMs) = (machine.Settings.Tokens!, machine.NowWallMs);
        var maxMs = After(nowMs, request.MaxLifetimeMs > 0 ? Math.Min(settings.LifetimeMsMax, request.MaxLifetimeMs) : settings.LifetimeMsMax);
        var token = new DelegationTokenRecord
        {
            Owner = $"{owner}", Requester = $"{who}",
            Renewers = request.Renewers.ConvertAll(renewer => $"{new Principal(renewer.PrincipalType, renewer.PrincipalName)}"),
            IssueTimestamp = nowMs, MaxTimestamp = maxMs, ExpirationTimestamp = Math.Min(maxMs, After(nowMs, settings.RenewalMs)),
            TokenId = machine.Settings.Random.NextUuid().ToString(),
        };
        decision.Add(new MetadataRecord(DelegationTokenRecord.RecordType, 0, token));
        (response.TokenId, response.Hmac) = (token.TokenId, settings.Keys.Of(token.TokenId));
        (response.IssueTimestampMs, response.ExpiryTimestampMs, response.MaxTimestampMs) = (nowMs, token.ExpirationTimestamp, maxMs);
        return response;
    }

    /// <summary>Renews a token, up to its maximum lifetime.</summary>
    public static RenewDelegationTokenResponse Decide(
        ControllerMachine machine, RenewDelegationTokenRequest request, Principal who, Decision<MetadataRecord> decision)
    {
        var token = Find(machine, request.Hmac, who, out var error);
        error = error == ErrorCode.None && DelegationTokens.HasEnded(token!, machine.NowWallMs) ? ErrorCode.DelegationTokenExpired : error;
        if (error != ErrorCode.None)
        {
            return new RenewDelegationTokenResponse { ErrorCode = error };
        }

        var longestMs = machine.Settings.Tokens!.RenewalMs;
        var renewed = With(token!, After(machine.NowWallMs, request.RenewPeriodMs > 0 ? Math.Min(longestMs, request.RenewPeriodMs) : longestMs));
        decision.Add(new MetadataRecord(DelegationTokenRecord.RecordType, 0, renewed));
        return new RenewDelegationTokenResponse { ExpiryTimestampMs = renewed.ExpirationTimestamp };
    }

    /// <summary>Changes a token's expiry time. A negative period removes the token immediately.</summary>
    public static ExpireDelegationTokenResponse Decide(
        ControllerMachine machine, ExpireDelegationTokenRequest request, Principal who, Decision<MetadataRecord> decision)
    {
        var token = Find(machine, request.Hmac, who, out var error);
        if (error == ErrorCode.None && request.ExpiryTimePeriodMs < 0)
        {
            decision.Add(Removal(token!));
            return new ExpireDelegationTokenResponse { ExpiryTimestampMs = machine.NowWallMs };
        }

        error = error == ErrorCode.None && DelegationTokens.HasEnded(token!, machine.NowWallMs) ? ErrorCode.DelegationTokenExpired : error;
        if (error != ErrorCode.None)
        {
            return new ExpireDelegationTokenResponse { ErrorCode = error };
        }

        var changed = With(token!, After(machine.NowWallMs, request.ExpiryTimePeriodMs));
        decision.Add(new MetadataRecord(DelegationTokenRecord.RecordType, 0, changed));
        return new ExpireDelegationTokenResponse { ExpiryTimestampMs = changed.ExpirationTimestamp };
    }

    /// <summary>Removes expired tokens.</summary>
    public static object Sweep(ControllerMachine machine, Decision<MetadataRecord> decision)
    {
        foreach (var token in machine.Image.Kept.DelegationTokens)
        {
            if (DelegationTokens.HasEnded(token, machine.NowWallMs))
            {
                decision.Add(Removal(token));
            }
        }

        return decision;
    }

    private static ErrorCode? Problem(ControllerMachine machine) =>
        machine.Settings.Tokens is null ? ErrorCode.DelegationTokenAuthDisabled
        : machine.Image.Features.MetadataVersion.HasDelegationTokens ? null : ErrorCode.UnsupportedVersion;

    /// <summary>
    /// Finds the token with this HMAC. As in Kafka, a caller who has the HMAC of another user's token learns that the token exists.
    /// </summary>
    private static DelegationTokenRecord? Find(ControllerMachine machine, byte[] key, Principal who, out ErrorCode error)
    {
        error = Problem(machine) ?? ErrorCode.DelegationTokenNotFound;
        if (error != ErrorCode.DelegationTokenNotFound)
        {
            return null;
        }

        foreach (var token in machine.Image.Kept.DelegationTokens)
        {
            if (CryptographicOperations.FixedTimeEquals(machine.Settings.Tokens!.Keys.Of(token.TokenId), key))
            {
                error = DelegationTokens.IsHandledBy(token, who) ? ErrorCode.None : ErrorCode.DelegationTokenOwnerMismatch;
                return token;
            }
        }

        return null;
    }

    private static DelegationTokenRecord With(DelegationTokenRecord token, long expirationMs) => new()
    {
        Owner = token.Owner, Requester = token.Requester, Renewers = token.Renewers, IssueTimestamp = token.IssueTimestamp,
        MaxTimestamp = token.MaxTimestamp, ExpirationTimestamp = Math.Min(token.MaxTimestamp, expirationMs), TokenId = token.TokenId,
    };

    private static MetadataRecord Removal(DelegationTokenRecord token) =>
        new(RemoveDelegationTokenRecord.RecordType, 0, new RemoveDelegationTokenRecord { TokenId = token.TokenId });

    // Saturates, because the period can be long.MaxValue.
    private static long After(long nowMs, long periodMs) => periodMs > long.MaxValue - nowMs ? long.MaxValue : nowMs + periodMs;
}
