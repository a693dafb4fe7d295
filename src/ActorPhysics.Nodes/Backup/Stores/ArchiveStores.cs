namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>Opens the store that an address names. See docs/operations/archive-stores.md.</summary>
internal static class ArchiveStores
{
    // These mark a mistyped address and a connection string of Azure. Taking either for a folder would keep the backup on the node.
    private static readonly string[] Schemes = ["s3:", "azure:"];
    private static readonly string[] Secrets = ["AccountKey=", "SharedAccessSignature="];

    /// <summary>It does not contact the store.</summary>
    /// <exception cref="ArgumentException">The address is malformed, or its package is not referenced.</exception>
    public static IArchiveStore Open(string address) => Open(address, Environment.GetEnvironmentVariable, TimeProvider.System);

    /// <inheritdoc cref="Open(string)"/>
    /// <param name="environment">Reads the variables that hold keys.</param>
    public static IArchiveStore Open(string address, Func<string, string?> environment, TimeProvider clock)
    {
        if (string.IsNullOrWhiteSpace(address))
        {
            throw new ArgumentException($"The archive's address is empty. {ArchiveAddress.Forms}");
        }

        if (Secrets.Any(secret => address.Contains(secret, StringComparison.OrdinalIgnoreCase)))
        {
            throw new ArgumentException($"The archive's address is a connection string, which belongs in the environment. {ArchiveAddress.Forms}");
        }

        if (!IsRemote(address))
        {
            return new GuardedArchiveStore(new FolderArchiveStore(address), clock);
        }

        var parsed = ArchiveAddress.Parse(address);
        return new GuardedArchiveStore(new ProbedArchiveStore(FindProvider(parsed.Scheme).Open(parsed, environment), parsed.Endpoint), clock);
    }

    /// <summary>Whether a path given to a command or an option names a store of a cloud provider.</summary>
    public static bool IsRemote(string address) =>
        address.Contains("://", StringComparison.Ordinal) || Schemes.Any(scheme => address.StartsWith(scheme, StringComparison.OrdinalIgnoreCase));

    // The names are literals, so that the Native AOT compiler keeps the types.
    private static IArchiveProvider FindProvider(string scheme) => scheme switch
    {
        "s3" => Create(Type.GetType("ActorPhysics.S3.S3Provider, ActorPhysics.S3"), "ActorPhysics.S3"),
        "azure" => Create(Type.GetType("ActorPhysics.AzureBlobs.AzureBlobsProvider, ActorPhysics.AzureBlobs"), "ActorPhysics.AzureBlobs"),
        "gs" => throw new ArgumentException($"{ProbedArchiveStore.GoogleRefusal} {ArchiveAddress.Forms}"),
        _ => throw new ArgumentException($"The archive's address names an unknown kind of store. {ArchiveAddress.Forms}"),
    };

    private static IArchiveProvider Create(Type? provider, string package) => provider is null
        ? throw new ArgumentException($"The archive's address needs the package {package}. Reference it in the application.")
        : (IArchiveProvider)Activator.CreateInstance(provider)!;
}
