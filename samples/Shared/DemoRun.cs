namespace ActorPhysics.Samples;

internal static class DemoRun
{
    /// <summary>Runs a demo in a new folder, which stays only after a failure, and returns the exit code.</summary>
    /// <param name="demo">Gets the folder, and returns whether its audit has passed.</param>
    public static async Task<int> InTemporaryFolderAsync(string name, Func<string, Task<bool>> demo)
    {
        string folder = Directory.CreateTempSubdirectory($"{name}-").FullName;
        bool passed = false;
        try
        {
            passed = await demo(folder);
        }
        catch (Exception failure)
        {
            Console.Error.WriteLine(failure is OperationCanceledException ? "The demo was stopped, or has run out of time." : failure);
        }

        if (!passed)
        {
            Console.Error.WriteLine($"The data and logs are in {folder}.");
            return 1;
        }

        Directory.Delete(folder, recursive: true);
        return 0;
    }
}
