using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Storage;

/// <summary>The files of a simulated machine. A crash may lose a name whose folder was not synced, and bytes of a file that was not.</summary>
internal sealed class SimulatedFiles(DiskCondition condition) : StoreFiles
{
    private Folder _root = new();

    /// <summary>Replaces the contents with those of another disk. No process may be using either.</summary>
    public void CopyFrom(SimulatedFiles other) => _root = other._root.Copy();

    public void Crash(SeededRandom random) => _root.Crash(random);

    /// <exception cref="SimulatedStorageException">The disk is full.</exception>
    public void RequireRoom()
    {
        if (condition.IsFull)
        {
            throw new SimulatedStorageException("the simulated disk is full");
        }
    }

    public override bool HasFolder(string folder) => Find(folder) is Folder;

    public override void CreateFolder(string folder)
    {
        Folder parent = _root;
        foreach (string name in NamesIn(folder))
        {
            parent.Children.TryAdd(name, new Child(new Folder()));
            parent = (Folder)parent.Children[name].Item;
        }
    }

    public override string[] FoldersIn(string folder) => PathsIn<Folder>(folder);

    public override string[] FilesIn(string folder) => PathsIn<Content>(folder);

    public override void MoveFolder(string source, string target)
    {
        Add(target, Get<Folder>(source));
        Remove(source);
    }

    public override void DeleteFolder(string folder) => Remove(folder);

    public override void SyncFolder(string folder) => Get<Folder>(folder).Sync();

    public override void SyncParents(string path)
    {
        Folder parent = _root;
        parent.Sync();
        foreach (string name in NamesIn(path)[..^1])
        {
            parent = (Folder)parent.Children[name].Item;
            parent.Sync();
        }
    }

    public override long? LengthOf(string path) => (Find(path) as Content)?.Bytes.Length;

    public override Stream OpenRead(string path) => new MemoryStream(Get<Content>(path).Bytes, writable: false);

    public override Stream CreateFile(string path)
    {
        RequireRoom();
        var content = new Content();
        Add(path, content);
        return new OpenFile(content);
    }

    public override void SyncFile(Stream file) => ((OpenFile)file).Sync();

    public override void MoveFile(string source, string target)
    {
        Remove(target);
        ShareFile(source, target);
        Remove(source);
    }

    public override void DeleteFile(string path) => Remove(path);

    public override void CopyFile(string source, string target) => Add(target, new Content { Bytes = Get<Content>(source).Bytes });

    public override void ShareFile(string source, string target) => Add(target, Get<Content>(source));

    /// <summary>A machine runs one process at a time, so there is nobody to keep out.</summary>
    public override IDisposable Lock(string path) => Stream.Null;

    private static string[] NamesIn(string path) => path.Split(['/', '\\'], StringSplitOptions.RemoveEmptyEntries);

    private Item? Find(string path) => Find(NamesIn(path));

    private Item? Find(string[] names) =>
        names.Aggregate((Item?)_root, (parent, name) => (parent as Folder)?.Children.GetValueOrDefault(name)?.Item);

    private T Get<T>(string path)
        where T : Item => Find(path) as T ?? throw new SimulatedStorageException($"'{path}' does not exist");

    private string[] PathsIn<T>(string folder) =>
        [.. Get<Folder>(folder).Children.Where(child => child.Value.Item is T).Select(child => Path.Combine(folder, child.Key))];

    private void Add(string path, Item item)
    {
        string[] names = NamesIn(path);
        if (Find(names[..^1]) is not Folder parent || !parent.Children.TryAdd(names[^1], new Child(item)))
        {
            throw new SimulatedStorageException($"'{path}' exists, or its folder does not");
        }
    }

    private void Remove(string path)
    {
        string[] names = NamesIn(path);
        (Find(names[..^1]) as Folder)?.Children.Remove(names[^1]);
    }

    private abstract class Item
    {
        public abstract Item Copy();

        public abstract void Crash(SeededRandom random);
    }

    private sealed record Child(Item Item)
    {
        public bool IsDurable { get; set; }
    }

    private sealed class Folder : Item
    {
        public SortedDictionary<string, Child> Children { get; } = new(StringComparer.Ordinal);

        public void Sync()
        {
            foreach (Child child in Children.Values)
            {
                child.IsDurable = true;
            }
        }

        public override Folder Copy()
        {
            var copy = new Folder();
            foreach ((string name, Child child) in Children)
            {
                copy.Children.Add(name, child with { Item = child.Item.Copy() });
            }

            return copy;
        }

        public override void Crash(SeededRandom random)
        {
            foreach ((string name, Child child) in Children.ToArray())
            {
                if (!child.IsDurable && random.OneIn(2))
                {
                    Children.Remove(name);
                }
                else
                {
                    child.Item.Crash(random);
                }
            }
        }
    }

    private sealed class Content : Item
    {
        /// <summary>The array is replaced, and never changed.</summary>
        public byte[] Bytes { get; set; } = [];

        public bool IsDurable { get; set; }

        public override Content Copy() => new() { Bytes = Bytes, IsDurable = IsDurable };

        public override void Crash(SeededRandom random) => Bytes = IsDurable ? Bytes : Bytes[..random.Below(Bytes.Length + 1)];
    }

    /// <summary>What is written reaches the file when it is synced or closed.</summary>
    private sealed class OpenFile(Content content) : MemoryStream
    {
        public void Sync() => (content.Bytes, content.IsDurable) = (ToArray(), true);

        protected override void Dispose(bool disposing)
        {
            content.IsDurable &= content.Bytes.Length == ToArray().Length;
            content.Bytes = ToArray();
            base.Dispose(disposing);
        }
    }
}
