namespace ActorPhysics.Receivers.Tests;

public sealed class SqliteReceiptStoreTests
{
    [Fact]
    public async Task A_disposed_store_has_closed_its_file()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-receipts-");
        using (var store = new SqliteReceiptStore(Path.Combine(folder.FullName, "receipts.db")))
        {
            await store.PrepareAsync(default);
        }

        // SQLite deletes its log when the last connection closes.
        Assert.Equal(["receipts.db"], folder.GetFiles().Select(file => file.Name));
        folder.Delete(recursive: true);
    }
}
