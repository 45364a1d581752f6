using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Protocol.Certificates;
using Barnabas.Shared;

namespace Barnabas.Tests.Protocol.Certificates;

/// <summary>Tests reading keystores and truststores in every supported format, regardless of the file name.</summary>
public sealed class CertificateStoreTests
{
    private const string Password = "s3cret-π",
        Folder = "tests/Barnabas.Tests/Protocol/Certificates/Stores/";

    private static readonly PbeParameters Encryption = new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void PEM_keys_are_read_in_every_encoding(bool isRsa)
    {
        var authority = new TestCertificateAuthority();
        var certificate = authority.Issue(new TestCertificateOptions { IsRsa = isRsa });
        var key = TestCertificateAuthority.GetPrivateKey(certificate);
        var older = isRsa ? ((RSA)key).ExportRSAPrivateKeyPem() : ((ECDsa)key).ExportECPrivateKeyPem();
        foreach (
            var (text, password) in new[]
            {
                (key.ExportPkcs8PrivateKeyPem(), null),
                (older, null),
                (key.ExportEncryptedPkcs8PrivateKeyPem(Password, Encryption), Password),
            }
        )
        {
            // The layout of openssl pkcs12, with the certificate before the key.
            var store = Read($"Bag Attributes\n    friendlyName: x\n{certificate.ExportCertificatePem()}\n{text}\r\n", null, password);
            Assert.True(IsSame(key, store.Key!));
            Assert.Equal(certificate.Thumbprint, store.Certificates[0].Thumbprint);
        }
    }

    /// <summary>These files were created by OpenSSL 3.0 and Java 17's keytool, with the password s3cret.</summary>
    [Theory]
    [InlineData("rsa-aes128.pem")]
    [InlineData("rsa-des3.pem")]
    [InlineData("ec-aes256.pem")]
    [InlineData("older.jks")]
    [InlineData("newer.jks")]
    [InlineData("store.p12")]
    public void Stores_from_OpenSSL_and_keytool_are_read_only_with_the_right_password(string file)
    {
        var bytes = File.ReadAllBytes(Checkout.At(Folder + file));
        var store = CertificateStore.Read(bytes, "s3cret");
        Assert.Contains("CN=store", store.Certificates[0].Subject);
        using var publicKey = store.Certificates[0].GetRSAPublicKey() ?? (AsymmetricAlgorithm)store.Certificates[0].GetECDsaPublicKey()!;
        Assert.Equal(publicKey.ExportSubjectPublicKeyInfo(), ExportPublicKey(store));
        Assert.False(store.Certificates[0].HasPrivateKey);
        Assert.Throws<CertificateStoreException>(() => CertificateStore.Read(bytes, "wrong"));
    }

    [Fact]
    public void Reading_only_certificates_needs_no_key_password()
    {
        var bytes = File.ReadAllBytes(Checkout.At(Folder + "rsa-aes128.pem"));
        var store = CertificateStore.Read(bytes, null, includeKey: false);
        Assert.Null(store.Key);
        Assert.Equal(store.Certificates, CertificateStore.Read(store.Certificates[0].RawData, null).Certificates);
    }

    [Fact]
    public void Java_truststore_yields_all_its_CAs()
    {
        var store = CertificateStore.Read(File.ReadAllBytes(Checkout.At(Folder + "trusted.jks")), "s3cret");
        Assert.Null(store.Key);
        Assert.Equal(["CN=store", "CN=store"], store.Certificates.Select(certificate => certificate.Subject));
    }

    /// <summary>
    /// Java 17 wrote these files: a key entry for CN=node with its issuer CN=company, and a trusted entry for CN=partner or for that
    /// issuer. The expected subjects are those that Java's trust manager accepts.
    /// </summary>
    [Theory]
    [InlineData("key-and-partner.jks", "CN=node CN=partner"), InlineData("key-and-partner.p12", "CN=node CN=partner")]
    [InlineData("key-and-partner-legacy.p12", "CN=node CN=partner"), InlineData("key-and-issuer.p12", "CN=node CN=company")]
    public void Truststore_trusts_the_certificate_of_a_key_entry_without_its_issuers(string file, string subjects)
    {
        var bytes = File.ReadAllBytes(Checkout.At(Folder + file));
        var store = CertificateStore.Read(bytes, "s3cret", "not the key's password", includeKey: false);
        Assert.Equal(subjects.Split(' '), store.Certificates.Select(certificate => certificate.Subject));
        Assert.Null(store.Key);
        Assert.Equal(["CN=node", "CN=company"], CertificateStore.Read(bytes, "s3cret").Chain.Select(certificate => certificate.Subject));
    }

    [Theory]
    [InlineData(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password), InlineData(Pkcs12ExportPbeParameters.Pkcs12TripleDesSha1, Password)]
    [InlineData(Pkcs12ExportPbeParameters.Pkcs12TripleDesSha1, null), InlineData(Pkcs12ExportPbeParameters.Pkcs12TripleDesSha1, "")]
    [InlineData(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, null)]
    public void Unmarked_certificates_of_PKCS12_are_trusted_only_in_a_file_without_keys(
        Pkcs12ExportPbeParameters encryption,
        string? password
    )
    {
        var authority = new TestCertificateAuthority("company");
        X509Certificate2Collection bundle =
        [
            X509Certificate2.CreateFromPem(authority.Pem),
            X509Certificate2.CreateFromPem(new TestCertificateAuthority("other").Pem),
        ];
        Assert.Equal(["CN=company", "CN=other"], Trusted());
        bundle.Add(authority.Issue());
        Assert.Equal(["CN=node"], Trusted());

        IEnumerable<string> Trusted() =>
            CertificateStore
                .Read(bundle.ExportPkcs12(encryption, password), password, includeKey: false)
                .Certificates.Select(certificate => certificate.Subject)
                .Order();
    }

    [Fact]
    public void Chain_is_ordered_and_excludes_unrelated_certificates()
    {
        var root = new TestCertificateAuthority("root");
        var issuer = new TestCertificateAuthority("issuer", new TestCertificateAuthority("between", root));
        var text =
            issuer.IssueKeystore(new TestCertificateOptions { Subject = "CN=leaf" }) + new TestCertificateAuthority("other").Pem + root.Pem;
        Assert.Equal(["CN=leaf", "CN=issuer", "CN=between", "CN=root"], Read(text).Chain.Select(certificate => certificate.Subject));
        Assert.Equal(5, Read(text).Certificates.Count);
    }

    [Theory]
    [InlineData("", "has no certificate")]
    [InlineData("-----BEGIN CERTIFICATE-----\nAAAA", "is truncated")]
    [InlineData("-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----", "not valid Base64")]
    [InlineData("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----", "cannot be read")]
    [InlineData("-----BEGIN DSA PRIVATE KEY-----\nAAAA\n-----END DSA PRIVATE KEY-----", "DSA PRIVATE KEY")]
    [InlineData("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----", "set ssl.key.password")]
    public void Invalid_store_is_rejected_with_a_reason(string text, string reason) =>
        Assert.Contains(reason, Assert.Throws<CertificateStoreException>(() => Read(text)).Message);

    [Fact]
    public void Corrupt_stores_throw_only_CertificateStoreException()
    {
        var random = new Random(11);
        foreach (var file in (string[])["older.jks", "store.p12", "trusted.jks", "rsa-aes128.pem", "ec-aes256.pem"])
        {
            var whole = File.ReadAllBytes(Checkout.At(Folder + file));
            for (var i = 0; i < 300; i++)
            {
                var bytes = whole[..(i % 2 == 0 ? whole.Length : random.Next(whole.Length))];
                for (var j = 0; j < 3 && bytes.Length > 0; j++)
                {
                    bytes[random.Next(bytes.Length)] ^= (byte)random.Next(256);
                }

                try
                {
                    // Without a password, the store's integrity check is skipped.
                    CertificateStore.Read(bytes, i % 4 < 2 ? null : "s3cret", includeKey: i % 3 > 0);
                }
                catch (CertificateStoreException)
                {
                    // This is the only exception that is allowed.
                }
            }
        }
    }

    private static CertificateStore Read(string text, string? password = null, string? keyPassword = null) =>
        CertificateStore.Read(Encoding.UTF8.GetBytes(text), password, keyPassword);

    private static bool IsSame(AsymmetricAlgorithm key, byte[] pkcs8) => key.ExportPkcs8PrivateKey().AsSpan().SequenceEqual(pkcs8);

    private static byte[] ExportPublicKey(CertificateStore store)
    {
        using var key = store.Certificates[0].GetRSAPublicKey() is null ? (AsymmetricAlgorithm)ECDsa.Create() : RSA.Create();
        key.ImportPkcs8PrivateKey(store.Key, out _);
        return key.ExportSubjectPublicKeyInfo();
    }
}
