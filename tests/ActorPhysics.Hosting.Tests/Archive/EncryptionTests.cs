using System.Security.Cryptography;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Archive;

public sealed class EncryptionTests : WrittenArchive
{
    private const int Header = 88;
    private const int Segment = 65_536 + 16;

    private readonly BackupKeyFiles _keys;

    public EncryptionTests()
    {
        _keys = new BackupKeyFiles(Folder.FullName);
        Keys = BackupKeys.Load(_keys.FileOf("first"));
    }

    [Theory]
    [InlineData("points/000000/0000000004")]
    [InlineData("parts/0000000003-0000000000000023/000001")]
    public async Task An_object_that_loses_its_encryption_after_the_first_reading_is_refused(string name)
    {
        await WriteUsualAsync();
        RestoreChoice choice = Find(null);
        await DecryptAsync(name);
        using var spool = new GroupSpool(new MemoryStream());

        Exception refusal = Assert.Throws<InvalidDataException>(() => new ArchiveReader(Objects).Export(choice, spool, Stream.Null));

        Assert.Contains($"'{name}' is not encrypted", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_search_for_later_erasures_warns_of_an_unencrypted_object()
    {
        await WriteUsualAsync();
        RestoreChoice choice = Find(20);
        await DecryptAsync(ArchiveNames.Point(5));

        choice = new ArchivedErasureSearch(Objects, (_, _) => choice.LaterErasures, () => new GroupSpool(new MemoryStream())).AddTo(choice);

        Assert.Contains("not encrypted", Assert.Single(choice.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(65_535)]
    [InlineData(65_536)]
    [InlineData(200_000)]
    public void The_bytes_are_those_that_the_design_describes_and_are_read_from_any_position(int length)
    {
        byte[] plain = RandomNumberGenerator.GetBytes(length);
        byte[] stored = Encrypt(plain);

        byte[] key = HKDF.DeriveKey(HashAlgorithmName.SHA256, Convert.FromBase64String(_keys["first"]), 32, info: [.. stored[..Header], .. "name"u8]);
        using var aes = new AesGcm(key, 16);
        Assert.Equal(plain, stored[Header..].Chunk(Segment).SelectMany((segment, number) =>
        {
            byte[] content = new byte[segment.Length - 16];
            byte[] nonce = [0, 0, 0, 0, 0, 0, 0, (byte)number, 0, 0, 0, (byte)(segment.Length < Segment ? 1 : 0)];
            aes.Decrypt(nonce, segment[..^16], segment[^16..], content);
            return content;
        }));
        Assert.Equal(plain[(length / 2)..], Decrypt(stored, from: length / 2));
    }

    [Fact]
    public void Every_change_cut_addition_and_swap_is_damage()
    {
        byte[] stored = Encrypt(new byte[2 * 65_536]);
        IEnumerable<int> places = [.. Enumerable.Range(0, Header + 20), Header + Segment, stored.Length - 16, stored.Length - 1];
        byte[][] damaged =
        [
            .. places.Select(place => (byte[])[.. stored[..place], (byte)(stored[place] ^ 1), .. stored[(place + 1)..]]),
            .. places.Select(place => stored[..place]),
            [.. stored, 0],
            [.. stored[..Header], .. stored[(Header + Segment)..^16], .. stored[Header..(Header + Segment)], .. stored[^16..]],
            [.. stored[..(Header + Segment)], .. stored[^16..]],
        ];

        Assert.All(damaged, bytes => Assert.Throws<InvalidDataException>(() => Decrypt(bytes)));
    }

    [Fact]
    public void A_backup_that_begins_again_gets_another_key_stream()
    {
        using var file = new MemoryStream();
        using var output = new EncryptingStream(file, Keys.Current!, "name");
        output.Write(new byte[70_000]);
        byte[] first = file.ToArray();

        output.SetLength(0);
        output.Write(new byte[100]);
        output.Complete();

        Assert.NotEqual(first[Header..(Header + 100)], file.ToArray()[Header..(Header + 100)]);
        Assert.Equal(new byte[100], Decrypt(file.ToArray()));
    }

    [Fact]
    public async Task A_missing_or_wrong_key_is_named_and_is_not_taken_for_damage()
    {
        Keys = BackupKeys.None;
        await WriteUsualAsync();
        Keys = BackupKeys.Load(_keys.FileOf("first"));
        await BaseAsync(55);
        Assert.Contains("not encrypted", Assert.Single(Find(40).Warnings), StringComparison.Ordinal);

        Keys = BackupKeys.None;
        Assert.Matches("the key 'first' .* Set ACTORPHYSICS_BACKUP_KEY_FILE", Assert.ThrowsAny<IOException>(() => Find(null)).Message);
        Keys = BackupKeys.Load(_keys.FileOf("second"));
        IOException missing = await Assert.ThrowsAnyAsync<IOException>(() => ArchiveTail.ReadAsync(Objects));
        Assert.Matches("the key 'first' .* has only 'second'", missing.Message);
        Assert.Empty(await new UnfinishedUploads(Objects).FindAsync(from: 0));
        Keys = BackupKeys.Load(new BackupKeyFiles(Folder.FullName).FileOf("first"));
        Assert.Matches("the key 'first' .* a different key of that name", Assert.ThrowsAny<IOException>(() => Find(null)).Message);
        Keys = BackupKeys.Load(_keys.FileOf("second", "first"));
        Assert.Equal(At(55), Find(null).Manifest.TakenAt);
    }

    [Theory]
    [InlineData("flip")]
    [InlineData("cut")]
    [InlineData("swap")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_damaged_object_is_named_as_in_any_archive(string damage)
    {
        await WriteUsualAsync();
        Damage(ArchiveNames.Point(3), damage);

        AssertRefused(33, "'points/000000/0000000003' is damaged");
    }

    [Theory]
    [InlineData("\uFEFF# The newest comes first.\r\n\r\n  renamed\tKEY  # a note\r\n", null)]
    [InlineData("# nothing", "has no key")]
    [InlineData("KEY", "Line 1 ")]
    [InlineData("a KEY\nKEY b", "Line 2 ")]
    [InlineData("a AAAAKEY", "Line 1 ")]
    [InlineData("a password", "Line 1 ")]
    public void A_key_file_is_read_or_refused_without_showing_a_key(string text, string? refusal)
    {
        string file = _keys.FileOf();
        File.WriteAllText(file, text.Replace("KEY", _keys["first"], StringComparison.Ordinal));
        if (refusal is null)
        {
            Assert.Equal(Keys.Current!.Fingerprint, BackupKeys.Load(file).Current!.Fingerprint);
            return;
        }

        string message = Assert.Throws<ArgumentException>(() => BackupKeys.Load(file)).Message;
        Assert.Contains(refusal, message, StringComparison.Ordinal);
        Assert.DoesNotContain(_keys["first"], message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_in_the_place_of_the_path_is_not_repeated() => Assert.EndsWith(
        "and not a key.", Assert.Throws<ArgumentException>(() => BackupKeys.Load(_keys["first"])).Message, StringComparison.Ordinal);

    private byte[] Encrypt(byte[] plain)
    {
        byte[] stored = new byte[SegmentCipher.MaxLengthOf(plain.Length)];
        return stored[..ArchiveEnvelope.Encrypt("name", plain, Keys.Current!, stored)];
    }

    private byte[] Decrypt(byte[] stored, int from = 0)
    {
        using var input = new DecryptingStream(new MemoryStream(stored), Keys, "name", "It") { Position = from };
        using var plain = new MemoryStream();
        input.CopyTo(plain);
        return plain.ToArray();
    }

    private async Task DecryptAsync(string name)
    {
        byte[] content = await Objects.ReadAsync(name);
        await Objects.DeleteAsync(name);
        using IArchiveStore store = ArchiveStores.Open(Folder.FullName);
        await new ArchiveObjects(store, CancellationToken.None).TryCreateAsync(name, content);
    }
}
