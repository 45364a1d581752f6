using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>A TLS Secret as Kubernetes mounts it: each file is a link through <c>..data</c>. Owned by its test.</summary>
internal sealed class SecretVolume : IDisposable
{
    private readonly TempFolder _folder = new();
    private int _version;

    public SecretVolume(string subject)
    {
        Renew(subject);
        foreach (var path in (string[])[Certificate, Key, Ca])
        {
            File.CreateSymbolicLink(path, $"..data/{Path.GetFileName(path)}");
        }
    }

    public string Certificate => _folder.At("tls.crt");

    public string Key => _folder.At("tls.key");

    public string Ca => _folder.At("ca.crt");

    /// <summary>Replaces all files with those of a new CA.</summary>
    public void Renew(string subject)
    {
        var authority = new TestCertificateAuthority($"ca{++_version}");
        using var certificate = authority.Issue(new() { Subject = subject });
        var directory = Directory.CreateDirectory(_folder.At($"..{_version}")).FullName;
        File.WriteAllText(Path.Join(directory, "tls.crt"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Join(directory, "tls.key"), TestCertificateAuthority.GetPrivateKey(certificate).ExportPkcs8PrivateKeyPem());
        File.WriteAllText(Path.Join(directory, "ca.crt"), authority.Pem);
        File.Delete(_folder.At("..data"));
        Directory.CreateSymbolicLink(_folder.At("..data"), directory);
    }

    public void Dispose() => _folder.Dispose();
}
