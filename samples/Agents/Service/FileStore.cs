using System.Security.Cryptography;
using System.Text.Json;

namespace ActorPhysics.Samples.Agents;

// Plumbing: this whole file.

/// <summary>Keeps large messages, such as those with an image, in a folder that all nodes share. Entities store a reference.</summary>
internal sealed class FileStore(string folder)
{
    /// <summary>Equal messages get equal references, so a repeated request is recognized as one.</summary>
    public async Task<ChatMessage> StoreIfLargeAsync(ChatMessage message)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(message, AIJsonUtilities.DefaultOptions);
        if (json.Length <= 16 * 1024)
        {
            return message;
        }

        string name = Convert.ToHexStringLower(SHA256.HashData(json));
        string path = Path.Combine(Directory.CreateDirectory(folder).FullName, name);

        // A file that exists is not truncated and gets the same bytes, so its readers notice nothing.
        using var file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        await RandomAccess.WriteAsync(file, json, fileOffset: 0, CancellationToken.None);
        return new ChatMessage(message.Role, [new HostedFileContent(name), .. message.Contents.OfType<FunctionCallContent>()]);
    }

    public async ValueTask<ChatMessage> LoadAsync(ChatMessage message, CancellationToken cancellation)
    {
        if (message.Contents is not [HostedFileContent reference, ..])
        {
            return message;
        }

        await using FileStream file = File.Open(Path.Combine(folder, reference.FileId), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        return (await JsonSerializer.DeserializeAsync<ChatMessage>(file, AIJsonUtilities.DefaultOptions, cancellation))!;
    }
}
