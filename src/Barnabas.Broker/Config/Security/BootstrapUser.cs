using System.Security.Cryptography;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Config.Security;

/// <summary>Creates the SCRAM credential records that a cluster is bootstrapped with. Stateless.</summary>
public static class BootstrapUser
{
    /// <summary>Creates one record for each SCRAM mechanism.</summary>
    /// <exception cref="StartupException">The cryptography library is not available.</exception>
    public static IEnumerable<MetadataRecord> CreateRecords(string user, string password) =>
        CryptoLibrary.GetError("SASL authentication needs") is { } problem
            ? throw new StartupException(problem)
            : ScramHash.All.Select(hash => CreateRecord(hash, user, password, NewSalt(), ScramHash.MinIterations));

    /// <summary>Creates the record for one SCRAM mechanism.</summary>
    public static MetadataRecord CreateRecord(ScramHash hash, string user, string password, byte[] salt, int iterations) =>
        ScramChanges.CreateRecord(hash, user, salt, hash.SaltPassword(password, salt, iterations), iterations);

    /// <summary>Creates a random salt in the same format as all other salts.</summary>
    public static byte[] NewSalt() => RandomNumberGenerator.GetItems(ScramHash.SaltDigits, ScramHash.SaltBytes);
}
