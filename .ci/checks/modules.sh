# Sets `modules` to the options with which the compiler finds all modules of the debug build in the current folder.
modules=(-I "$PWD/.build/debug/Modules")
for map in "$PWD"/.build/debug/C*.build/module.modulemap "$PWD"/.build/debug/_*.build/module.modulemap \
    "$PWD"/{Sources,Examples}/*/*/{,include/}module.modulemap "$PWD"/.build/checkouts/*/Sources/*/include/module.modulemap; do
    if [ -e "$map" ]; then modules+=(-Xcc "-fmodule-map-file=$map"); fi
done
for folder in "$PWD"/Sources/*/C*/include "$PWD"/.build/checkouts/*/Sources/*/include; do modules+=(-Xcc "-I$folder"); done
