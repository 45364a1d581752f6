using System.Security.Cryptography;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Config.Security;

/// <summary>Makes the records of a user with whom a cluster begins. Stateless.</summary>
public static class FirstUser
{
    /// <summary>A record for each kind of SCRAM.</summary>
    /// <exception cref="StartupException">This machine cannot hash it.</exception>
    public static IEnumerable<MetadataRecord> Records(string user, string password) =>
        CryptoLibrary.Problem("logins by SASL need") is { } problem ? throw new StartupException(problem) : ScramHash.All.Select(hash => Record(hash, user, password, NewSalt(), ScramHash.IterationsMin));

    /// <summary>The record for one kind of SCRAM.</summary>
    public static MetadataRecord Record(ScramHash hash, string user, string password, byte[] salt, int iterations) =>
        ScramChanges.RecordOf(hash, user, salt, hash.Salted(password, salt, iterations), iterations);

    /// <summary>A salt like every other.</summary>
    public static byte[] NewSalt() => RandomNumberGenerator.GetItems(ScramHash.SaltDigits, ScramHash.SaltBytes);
}
